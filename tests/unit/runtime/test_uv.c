/* runtime/uv: the common suite, sockets, and what crosses threads. */
#include <arpa/inet.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/unit/runtime/kernel.h"
#include "tests/unit/runtime/sockets.h"
#include "tests/unit/test_main.h"

typedef struct run {
    runtime *r;
    void (*fn)(env *e, const char *dir);
    char dir[64];
} run;

static void run_main(void *arg)
{
    run *r = arg;
    r->fn(runtime_env(r->r, 0), r->dir);
    runtime_stop(r->r);
}

static void run_on(unsigned workers, void (*fn)(env *e, const char *dir))
{
    runtime_options o = {
        .workers = workers, .io_threads = 3, .long_threads = 1, .log = &log_stderr};
    run r = {.fn = fn};
    strcpy(r.dir, "/tmp/ilion-runtime-XXXXXX");
    check(mkdtemp(r.dir));
    r.r = runtime_new_uv(&o);
    runtime_run(r.r, run_main, &r);
    runtime_free(r.r);
    char *command autofree = xprintf("rm -rf %s", r.dir);
    check(system(command) == 0);
}

static void common(void **state)
{
    run_on(1, ((const suite_case *)*state)->fn);
}

/* ---- across threads ---- */

typedef struct volley {
    atomic_int left[2];
    int next[2]; /* the number each side expects: FIFO per sender */
} volley;

typedef struct ball {
    volley *v;
    env *from, *to;
    int n;
} ball;

static void on_ball(void *arg)
{
    ball *b = arg;
    unsigned side = b->to->worker;
    check(b->v->next[side]++ == b->n);
    if (b->n % 16 == 0)
        env_yield(b->to);
    atomic_fetch_sub(&b->v->left[side], 1);
    free(b);
}

enum { BALLS = 20000 };

typedef struct server {
    env *e;
    env *other;
    volley *v;
} server;

static void serve_balls(void *arg)
{
    server s = *(server *)arg;
    for (int i = 0; i < BALLS; i++) {
        ball *b = xmalloc(sizeof *b);
        *b = (ball){s.v, s.e, s.other, i};
        env_post(s.other, on_ball, b);
        if (i % 64 == 0)
            env_yield(s.e);
    }
}

static void posts_across(env *e, const char *dir)
{
    (void)dir;
    volley v = {.left = {BALLS, BALLS}};
    server here = {e, e->peers[1], &v}, there = {e->peers[1], e, &v};
    check(e->workers == 2);
    env_post(e->peers[1], serve_balls, &there);
    env_spawn(e, serve_balls, &here);
    while (atomic_load(&v.left[0]) || atomic_load(&v.left[1]))
        env_sleep_us(e, 1000);
    env_sleep_us(e, 20000);
}

/* A post must wake a worker that sleeps, every time. */
typedef struct echo_post {
    env *home, *away;
    co_event back;
    int n_back;
} echo_post;

static void on_back(void *arg)
{
    echo_post *p = arg;
    p->n_back++;
    co_signal(p->home, &p->back);
}

static void on_away(void *arg)
{
    echo_post *p = arg;
    env_post(p->home, on_back, p);
}

static void posts_wake(env *e, const char *dir)
{
    (void)dir;
    echo_post p = {.home = e, .away = e->peers[1]};
    co_event_init(&p.back);
    for (int i = 0; i < 2000; i++) {
        env_post(p.away, on_away, &p);
        check(co_wait(e, &p.back, env_mono_us(e) + 5000000) == 0);
    }
}

typedef struct slow_hook {
    env_hook hook;
    atomic_bool ran;
} slow_hook;

static void run_slowly(void *arg)
{
    slow_hook *h = arg;
    usleep(20000);
    atomic_store(&h->ran, true);
}

static void add_slow_hook(void *arg)
{
    slow_hook *h = arg;
    h->hook = (env_hook){.fn = run_slowly, .arg = h};
    env_hook_turn(env_here(), &h->hook);
}

static void remove_slow_hook(void *arg)
{
    slow_hook *h = arg;
    env_unhook(env_here(), &h->hook);
}

static void calls_return_after_the_hooks(env *e, const char *dir)
{
    (void)dir;
    slow_hook h = {0};
    env_call(e, e->peers[1], add_slow_hook, &h);
    check(atomic_load(&h.ran));
    env_call(e, e->peers[1], remove_slow_hook, &h);
}

/* A store beyond the end of a truncated file raises SIGBUS, as after an I/O error. */
static void store_until_truncated(void *dir)
{
    enum { SIZE = 16384, AT = 8190 };
    autofree char *path = xprintf("%s/mapped", (char *)dir);
    err_info e = {0};
    file *f;
    char back[4];
    ok(env_open(env_here(), path, FILE_READ | FILE_WRITE | FILE_CREATE, &f, &e));
    ok(file_fill(f, SIZE, &e));
    ok(file_map(f, SIZE, &e));
    check(file_store(f, AT, "kept", 4));
    ok(file_pread(f, back, sizeof back, AT, &e));
    check(memcmp(back, "kept", 4) == 0);
    check(truncate(path, 0) == 0);
    check(!file_store(f, AT, "lost", 4));
    check(truncate(path, SIZE) == 0);
    check(!file_store(f, 0, "lost", 4));
    file_close(f);
}

/* Workers other than the first start with all signals blocked. */
static void a_failed_mapping_refuses_stores(env *e, const char *dir)
{
    env_call(e, e->peers[0], store_until_truncated, (void *)dir);
    env_call(e, e->peers[1], store_until_truncated, (void *)dir);
}

/* Workers that call each other do not stay on one core while there is another. */
typedef struct visit {
    int core; /* of who calls; then of who is called */
    cpu_set_t may;
} visit;

static void have_core(int core)
{
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET((size_t)core, &one);
    check(sched_setaffinity(0, sizeof one, &one) == 0);
}

static void come_near(void *arg)
{
    const visit *v = arg;
    have_core(v->core);
    check(sched_setaffinity(0, sizeof v->may, &v->may) == 0);
}

static void look_around(void *arg)
{
    visit *v = arg;
    v->core = sched_getcpu();
    check(sched_getaffinity(0, sizeof v->may, &v->may) == 0);
}

static void called_worker_leaves_core(env *e, const char *dir)
{
    (void)dir;
    cpu_set_t all;
    check(sched_getaffinity(0, sizeof all, &all) == 0);
    visit v = {sched_getcpu(), all};
    int here = v.core;
    have_core(here);
    env_call(e, e->peers[1], come_near, &v);
    env_sleep_us(e, 20000); /* it sleeps; and may move again */
    env_call(e, e->peers[1], look_around, &v);
    check(v.core != here || CPU_COUNT(&all) == 1);
    check(CPU_EQUAL(&v.may, &all));
    check(sched_setaffinity(0, sizeof all, &all) == 0);
}

static void in_pool_posts(void *arg)
{
    echo_post *p = arg;
    check(env_mono_us(p->home) > 0 && env_now_us(p->home) > 0);
    env_post(p->home, on_back, p);
}

static void posts_from_pool(env *e, const char *dir)
{
    (void)dir;
    echo_post p = {.home = e};
    co_event_init(&p.back);
    for (int i = 0; i < 500; i++) {
        env_offload(e, POOL_LONG, in_pool_posts, &p);
        check(p.n_back == i + 1); /* posted before the work was done: first in, first out */
    }
}

/* ---- sockets, against raw ones ---- */

static int raw_connect(uint16_t port)
{
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in a = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    check(fd >= 0 && connect(fd, (struct sockaddr *)&a, sizeof a) == 0);
    return fd;
}

static void peer_reset(env *e, const char *dir)
{
    (void)dir;
    for (int i = 0; i < 2; i++) {
        parked p = {.e = e};
        listener *l = listen_on(e, park_main, &p);
        int fd = raw_connect(listener_port(l));
        while (!p.s)
            env_sleep_us(e, 1000);
        struct linger now = {i, 0}; /* first an orderly close, then a reset */
        setsockopt(fd, SOL_SOCKET, SO_LINGER, &now, sizeof now);
        close(fd);
        while (!p.done)
            env_sleep_us(e, 1000);
        check(p.result == (i ? ERR_IO : ERR_EOF));
        listener_close(l);
    }
}

/* A peer that goes away while we write: appending stays harmless, drain tells. */
static void write_to_reset(env *e, const char *dir)
{
    (void)dir;
    slow f = {.e = e, .patience_us = 10000000};
    listener *l = listen_on(e, flood_main, &f);
    int fd = raw_connect(listener_port(l));
    env_sleep_us(e, 5000);
    struct linger now = {1, 0};
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &now, sizeof now);
    close(fd);
    while (!f.done)
        env_sleep_us(e, 1000);
    check(f.result == ERR_IO);
    listener_close(l);
}

enum { CROWD = 300 };

typedef struct crowd {
    int fds[CROWD];
    int accepted, served;
    int answered; /* when the last one was served */
} crowd;

static void crowd_main(void *arg, stream *s)
{
    crowd *c = arg;
    char byte;
    c->accepted++;
    check(stream_wait(s, 1, NO_DEADLINE) == 0);
    if (++c->served == CROWD)
        for (int i = 0; i < CROWD; i++)
            c->answered += recv(c->fds[i], &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 1;
    send_all(s, stream_input(s).p, 1);
    stream_close(s);
}

static void answers_leave_during_a_long_poll(env *e, const char *dir)
{
    (void)dir;
    crowd c = {0};
    listener *l = listen_on(e, crowd_main, &c);
    for (int i = 0; i < CROWD; i++) {
        c.fds[i] = raw_connect(listener_port(l));
        while (c.accepted <= i)
            env_yield(e);
    }
    for (int i = 0; i < CROWD; i++)
        check(send(c.fds[i], &(uint8_t){(uint8_t)i}, 1, 0) == 1);
    while (c.served < CROWD)
        env_sleep_us(e, 1000);
    env_sleep_us(e, 1000);
    check(c.answered > CROWD / 2);
    for (int i = 0; i < CROWD; i++) {
        uint8_t answer[2];
        check(recv(c.fds[i], answer, 2, MSG_WAITALL) == 1 && answer[0] == (uint8_t)i);
        close(c.fds[i]);
    }
    listener_close(l);
}

static void keep_stream(void *arg, stream *s)
{
    *(stream **)arg = s;
}

/* Returns the raw client's side. */
static int connect_pair(env *e, stream **ret_server)
{
    listener *l = listen_on(e, keep_stream, ret_server);
    int fd = raw_connect(listener_port(l));
    while (!*ret_server)
        env_yield(e);
    listener_close(l);
    return fd;
}

typedef struct output_probe {
    env_hook hook;
    env *env;
    stream *stream;
    size_t unsent; /* when the hook ran */
} output_probe;

static void note_unsent(void *arg)
{
    output_probe *p = arg;
    p->unsent = stream_unsent(p->stream);
    env_unhook(p->env, &p->hook);
}

/* One poll reports a request, and then room in a socket that was full. */
static void blocked_output_leaves_after_the_hooks(env *e, const char *dir)
{
    (void)dir;
    enum { BLOCKS = 32 };
    static uint8_t block[1 << 20];
    stream *asked = NULL, *full = NULL;
    int asker = connect_pair(e, &asked), reader = connect_pair(e, &full);
    for (int i = 0; i < BLOCKS; i++)
        send_all(full, block, sizeof block);
    check(stream_wait(asked, 1, env_mono_us(e) + 20000) == ERR_TIMEOUT);
    check(send(asker, "?", 1, 0) == 1);
    for (size_t left = BLOCKS * sizeof block - stream_unsent(full); left;) {
        ssize_t n = recv(reader, block, sizeof block, 0);
        check(n > 0);
        left -= (size_t)n;
    }
    check(stream_wait(asked, 1, NO_DEADLINE) == 0);
    size_t unsent = stream_unsent(full);
    output_probe probe = {{.fn = note_unsent, .arg = &probe}, e, full};
    env_hook_turn(e, &probe.hook);
    check(stream_drain(full, unsent, NO_DEADLINE) == 0);
    check(probe.unsent == unsent);
    close(asker);
    close(reader);
    stream_close(asked);
    stream_close(full);
}

static void used_port(env *e0, const char *dir)
{
    (void)dir;
    err_info e = {0};
    listener *mine = listen_on(e0, say_and_close, NULL), *other = NULL;
    stream *s;
    uint16_t port = listener_port(mine);
    int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t n = sizeof a;
    setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on); /* as another node would */
    check(bind(fd, (struct sockaddr *)&a, n) == 0 && listen(fd, 1) == 0);
    check(getsockname(fd, (struct sockaddr *)&a, &n) == 0);
    check(env_listen(e0, "127.0.0.1", ntohs(a.sin_port), say_and_close, NULL, &other, &e) ==
          ERR_ADDRESS_IN_USE);
    close(fd);
    listener_close(mine);
    check(env_connect(e0, "127.0.0.1", port, NO_DEADLINE, &s, &e) == ERR_REFUSED);
    check(env_connect(e0, "nowhere", port, NO_DEADLINE, &s, &e) == ERR_INVALID);
    ok(env_listen(e0, "127.0.0.1", port, NULL, NULL, &mine, &e)); /* taken, and nobody gets in */
    check(env_connect(e0, "127.0.0.1", port, NO_DEADLINE, &s, &e) == ERR_REFUSED);
    listener_close(mine);
    ok(env_listen(e0, "127.0.0.1", port, say_and_close, NULL, &mine, &e)); /* free again */
    listener_close(mine);
}

/* Out of descriptors: accepting pauses, does not spin, and goes on by itself. */
static void accept_without_fds(env *e, const char *dir)
{
    (void)dir;
    parked p = {.e = e};
    listener *l = listen_on(e, park_main, &p);
    struct rlimit before, none;
    struct rusage a, b;
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons(listener_port(l)),
                             .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    getrlimit(RLIMIT_NOFILE, &before);
    none = (struct rlimit){(rlim_t)fd, before.rlim_max};
    check(setrlimit(RLIMIT_NOFILE, &none) == 0);
    check(connect(fd, (struct sockaddr *)&to, sizeof to) == 0);
    getrusage(RUSAGE_SELF, &a);
    env_sleep_us(e, 250000);
    getrusage(RUSAGE_SELF, &b);
    int64_t cpu_us = (b.ru_utime.tv_sec - a.ru_utime.tv_sec) * 1000000LL +
                     (b.ru_utime.tv_usec - a.ru_utime.tv_usec);
    check(!p.s && cpu_us < 100000);
    setrlimit(RLIMIT_NOFILE, &before);
    int64_t start = env_mono_us(e);
    while (!p.s && env_mono_us(e) - start < 5000000)
        env_sleep_us(e, 5000);
    check(p.s);
    close(fd);
    while (!p.done)
        env_sleep_us(e, 1000);
    listener_close(l);
}

typedef struct shared {
    env *e;
    uint16_t port;
    listener *l;
    atomic_int ready, served;
} shared;

static void count_main(void *arg, stream *s)
{
    shared *h = arg;
    atomic_fetch_add(&h->served, 1);
    stream_wait(s, 1, NO_DEADLINE);
    stream_close(s);
}

static void listen_there(void *arg)
{
    shared *h = arg;
    err_info e = {0};
    ok(env_listen(h->e, "127.0.0.1", h->port, count_main, h, &h->l, &e));
    atomic_store(&h->ready, 1);
}

static void close_there(void *arg)
{
    shared *h = arg;
    h->l = listener_close(h->l);
    atomic_store(&h->ready, 0);
}

static void workers_share_port(env *e0, const char *dir)
{
    (void)dir;
    err_info e = {0};
    shared h[2] = {{.e = e0}, {.e = e0->peers[1]}};
    ok(env_listen(e0, "127.0.0.1", 0, count_main, &h[0], &h[0].l, &e));
    h[1].port = listener_port(h[0].l);
    env_post(h[1].e, listen_there, &h[1]);
    while (!atomic_load(&h[1].ready))
        env_sleep_us(e0, 1000);
    int fds[64];
    for (int i = 0; i < 64; i++)
        fds[i] = raw_connect(h[1].port);
    while (atomic_load(&h[0].served) + atomic_load(&h[1].served) < 64)
        env_sleep_us(e0, 1000);
    check(atomic_load(&h[0].served) == 32);
    env_post(h[1].e, close_there, &h[1]);
    while (atomic_load(&h[1].ready))
        env_sleep_us(e0, 1000);
    for (int i = 0; i < 64; i++) { /* the other worker becomes idle, but no longer listens */
        close(fds[i]);
        fds[i] = raw_connect(h[1].port);
    }
    while (atomic_load(&h[0].served) < 96)
        env_sleep_us(e0, 1000);
    for (int i = 0; i < 64; i++)
        close(fds[i]);
    env_sleep_us(e0, 20000);
    listener_close(h[0].l);
}

static void connect_times_out(env *e0, const char *dir)
{
    (void)dir;
    err_info e = {0};
    stream *s, *full[8];
    int fd = socket(AF_INET, SOCK_STREAM, 0), n_full = 0, r = 0;
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t n = sizeof a;
    check(bind(fd, (struct sockaddr *)&a, n) == 0 && listen(fd, 0) == 0);
    check(getsockname(fd, (struct sockaddr *)&a, &n) == 0);
    while (n_full < 8 && r == 0) { /* until the backlog is full */
        r = env_connect(e0, "127.0.0.1", ntohs(a.sin_port), env_mono_us(e0) + 50000, &s, &e);
        if (r == 0)
            full[n_full++] = s;
    }
    check(r == ERR_TIMEOUT);
    while (n_full)
        stream_close(full[--n_full]);
    close(fd);
}

typedef struct signals {
    env *e;
    co_event got;
    int signo;
} signals;

static void on_usr1(void *arg, int signo)
{
    signals *s = arg;
    check(co_self() != NULL);
    s->signo = signo;
    co_signal(s->e, &s->got);
}

static void signal_start(void *arg)
{
    run *r = arg;
    signals s = {.e = runtime_env(r->r, 0)};
    co_event_init(&s.got);
    runtime_on_signal(r->r, SIGUSR1, on_usr1, &s);
    kill(getpid(), SIGUSR1);
    check(co_wait(s.e, &s.got, env_mono_us(s.e) + 5000000) == 0 && s.signo == SIGUSR1);
    runtime_stop(r->r);
}

static void signals_arrive(void **state)
{
    (void)state;
    runtime_options o = {.workers = 2, .io_threads = 1, .long_threads = 1};
    run r = {.r = runtime_new_uv(&o)};
    runtime_run(r.r, signal_start, &r);
    runtime_free(r.r);
}

typedef struct command_run {
    env *e;
    const char *const *argv;
    atomic_bool stop;
    int result;
    err_info err;
} command_run;

static void do_run(void *arg)
{
    command_run *c = arg;
    c->result = env_run(c->e, c->argv, &c->stop, &c->err);
}

static command_run run_it(env *e, const char *const *argv)
{
    command_run c = {.e = e, .argv = argv};
    env_offload(e, POOL_COMMANDS, do_run, &c);
    return c;
}

static void commands(env *e, const char *dir)
{
    (void)dir;
    command_run c = run_it(e, (const char *const[]){"true", NULL});
    check(c.result == 0);
    c = run_it(e, (const char *const[]){"sh", "-c", "echo one; echo two >&2; exit 3", NULL});
    check(c.result == ERR_IO && strcmp(c.err.text, "sh ended with status 3: two") == 0);
    c = run_it(e, (const char *const[]){"sh", "-c", "kill -TERM $$", NULL});
    check(c.result == ERR_IO && strcmp(c.err.text, "sh was killed by signal 15") == 0);
    c = run_it(e, (const char *const[]){"/no/such/program", NULL});
    check(c.result == ERR_IO); /* POSIX allows both of these; the second occurs under qemu */
    check(strstr(c.err.text, "cannot run /no/such/program: No such file") ||
          strstr(c.err.text, "/no/such/program ended with status 127"));
    c = run_it(e, (const char *const[]){"sh", "-c", "test $(wc -c) = 0 && test \"$1\" = 'a b'", "x",
                                        "a b", NULL});
    check(c.result == 0); /* nothing to read; words stay whole */
    c = run_it(e, (const char *const[]){"sh", "-c", "yes | head -c 300000; exit 1", NULL});
    check(c.result == ERR_IO && strlen(c.err.text) < 300);
    c = run_it(e, (const char *const[]){"sh", "-c", "sleep 3 & exit 0", NULL});
    check(c.result == 0); /* what it leaves behind is not waited for */
    c = (command_run){.e = e, .argv = (const char *const[]){"sh", "-c", "sleep 1000; true", NULL}};
    c.stop = true;
    env_offload(e, POOL_COMMANDS, do_run, &c);
    check(c.result == ERR_IO && strcmp(c.err.text, "sh was killed by signal 9") == 0);
}

static const suite_case uv_cases[] = {
    {"commands", commands},
    {"peer_reset", peer_reset},
    {"write_to_reset", write_to_reset},
    {"answers_leave_during_a_long_poll", answers_leave_during_a_long_poll},
    {"blocked_output_leaves_after_the_hooks", blocked_output_leaves_after_the_hooks},
    {"used_port", used_port},
    {"connect_times_out", connect_times_out},
    {"accept_without_fds", accept_without_fds},
};

static void two_workers(void **state)
{
    run_on(2, ((const suite_case *)*state)->fn);
}

static const suite_case thread_cases[] = {
    {"posts_across", posts_across},
    {"posts_wake", posts_wake},
    {"posts_from_pool", posts_from_pool},
    {"calls_return_after_the_hooks", calls_return_after_the_hooks},
    {"a_failed_mapping_refuses_stores", a_failed_mapping_refuses_stores},
    {"called_worker_leaves_core", called_worker_leaves_core},
    {"workers_share_port", workers_share_port},
};

static size_t add(struct CMUnitTest *t, const suite_case *c, size_t n, CMUnitTestFunction fn)
{
    for (size_t i = 0; i < n; i++)
        t[i] = (struct CMUnitTest){c[i].name, fn, NULL, NULL, (void *)&c[i]};
    return n;
}

TEST_MAIN()
{
    struct CMUnitTest t[64];
    size_t n = add(t, common_cases, n_common_cases, common);
    n += add(t + n, socket_cases, n_socket_cases, common);
    n += add(t + n, uv_cases, ARRAY_LEN(uv_cases), common);
    n += add(t + n, kernel_cases, n_kernel_cases, common);
    n += add(t + n, thread_cases, ARRAY_LEN(thread_cases), two_workers);
    t[n++] = (struct CMUnitTest)cmocka_unit_test(signals_arrive);
    return _cmocka_run_group_tests("runtime_uv", t, n, NULL, NULL);
}
