/* What a kernel may say that this one does not say when asked: told by the test in its place. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdatomic.h>
#include <sys/uio.h>
#include <unistd.h>

#include "runtime/peers.h"
#include "runtime/uv/worker.h"
#include "tests/unit/runtime/kernel.h"
#include "tests/unit/runtime/sockets.h"

enum { AT_END_OF_FILE = -1 }; /* for read_says */

/* errno of the next call, on whatever thread; 0: ask the kernel */
static atomic_int accept_says, read_says;
static atomic_bool disk_is_slow; /* no page is ever in memory */
static atomic_int reads_tried;
static _Thread_local int64_t yields;
static unsigned advised_random;
static off_t advised_until; /* the end of the adjacent ranges that will be needed */

int __real_accept4(int fd, struct sockaddr *a, socklen_t *n, int flags);
int __wrap_accept4(int fd, struct sockaddr *a, socklen_t *n, int flags);
ssize_t __real_preadv64v2(int fd, const struct iovec *v, int n, off_t offset, int flags);
ssize_t __wrap_preadv64v2(int fd, const struct iovec *v, int n, off_t offset, int flags);
int __wrap_posix_fadvise64(int fd, off_t offset, off_t n, int advice);
int __wrap_sched_yield(void);

static bool refuse(atomic_int *says)
{
    int why = atomic_exchange(says, 0);
    if (why)
        errno = why;
    return why != 0;
}

int __wrap_accept4(int fd, struct sockaddr *a, socklen_t *n, int flags)
{
    return refuse(&accept_says) ? -1 : __real_accept4(fd, a, n, flags);
}

ssize_t __wrap_preadv64v2(int fd, const struct iovec *v, int n, off_t offset, int flags)
{
    reads_tried++;
    if (disk_is_slow)
        read_says = EAGAIN;
    if (read_says == AT_END_OF_FILE) {
        read_says = 0;
        return 0;
    }
    return refuse(&read_says) ? -1 : __real_preadv64v2(fd, v, n, offset, flags);
}

int __wrap_posix_fadvise64(int fd, off_t offset, off_t n, int advice)
{
    (void)fd;
    advised_random += advice == POSIX_FADV_RANDOM;
    if (advice == POSIX_FADV_WILLNEED && offset == advised_until)
        advised_until += n;
    return 0;
}

int __wrap_sched_yield(void)
{
    yields++;
    return 0;
}

/* accept(2): a network error of the connection that was to come says nothing of the next one. */
static void accept_goes_on(env *e, const char *dir)
{
    static const int errors[] = {ENETDOWN, EPROTO,       ENOPROTOOPT, EHOSTDOWN,
                                 ENONET,   EHOSTUNREACH, EOPNOTSUPP,  ENETUNREACH};
    (void)dir;
    for (size_t i = 0; i < ARRAY_LEN(errors); i++) {
        parked p = {.e = e};
        listener *l = listen_on(e, park_main, &p);
        accept_says = errors[i];
        stream *s = dial(e, listener_port(l));
        for (int turn = 0; turn < 100 && !p.s; turn++)
            env_yield(e);
        check(p.s && !accept_says);
        stream_close(s);
        while (!p.done)
            env_yield(e);
        listener_close(l);
    }
}

typedef struct reading {
    file *f;
    char got[4];
    bool done;
} reading;

static void read_main(void *arg)
{
    reading *r = arg;
    err_info e = {0};
    ok(file_pread_co(r->f, r->got, sizeof r->got, 0, &e));
    r->done = true;
}

static file *file_to_read(env *e0, const char *dir)
{
    char *path autofree = xprintf("%s/file", dir);
    err_info e = {0};
    file *f;
    ok(env_open(e0, path, FILE_READ | FILE_WRITE | FILE_CREATE, &f, &e));
    ok(file_append(f, "abcd", 4, &e));
    return f;
}

/* The worker goes on meanwhile. Returns how often the kernel was asked not to wait. */
static int read_after(env *e, file *f, int first_answer)
{
    reading r = {f};
    reads_tried = 0;
    read_says = first_answer;
    env_spawn(e, read_main, &r);
    check(!r.done && !read_says);
    while (!r.done)
        env_yield(e);
    check(memcmp(r.got, "abcd", 4) == 0);
    return reads_tried;
}

/* Where the file system cannot tell whether a read would wait, the worker does not wait, either. */
static void read_of_unknown_length(env *e, const char *dir)
{
    file *f = file_to_read(e, dir);
    check(read_after(e, f, EOPNOTSUPP) == 1);
    file_close(f);
}

/* Advice could block on a file system that refuses RWF_NOWAIT. */
static void prefetching_needs_reads_that_do_not_wait(env *e, const char *dir)
{
    enum { BYTES = 4 << 20 };
    file *f = file_to_read(e, dir);
    advised_random = 0;
    advised_until = 0;
    read_says = EOPNOTSUPP;
    file_own_read_ahead(f);
    file_prefetch(f, 0, BYTES);
    check(!read_says && advised_random == 0 && advised_until == 0);
    read_says = AT_END_OF_FILE;
    file_own_read_ahead(f);
    reads_tried = 0;
    file_prefetch(f, 0, BYTES);
    check(advised_random == 1 && advised_until == BYTES && reads_tried == 0);
    advised_until = 0;
    read_after(e, f, EAGAIN);
    check(advised_until == 4); /* a read that misses asks for all its bytes at once */
    file_close(f);
}

static int count_polled(env *e, file *f, int reads)
{
    int polled = 0;
    for (int i = 0; i < reads; i++)
        polled += read_after(e, f, EAGAIN) > 1;
    return polled;
}

static void only_a_fast_disk_is_polled(env *e, const char *dir)
{
    file *f = file_to_read(e, dir);
    check(count_polled(e, f, 10) == 10);
    disk_is_slow = true;
    check(count_polled(e, f, 200) < 50);
    disk_is_slow = false;
    check(count_polled(e, f, 2000) > 0); /* it gets another chance */
    file_close(f);
}

/* The bound grows with the time that has passed, so it holds on a machine of any speed. */
static void give_way_often(void *arg)
{
    env *e = arg;
    int64_t began_ns = env_tick_ns(e);
    while (yields < 100)
        env_give_way(e, true);
    check(env_tick_ns(e) - began_ns >= (yields - 1) * 50000);
}

static void long_work_uses_its_slice_before_it_yields(env *e, const char *dir)
{
    (void)dir;
    env_offload(e, POOL_LONG, give_way_often, e);
}

/* Leaves its input unread until it is done. */
static void hold_input(void *arg, stream *s)
{
    parked *p = arg;
    p->result = stream_wait(s, 1, NO_DEADLINE);
    p->s = s;
    while (!p->done)
        env_yield(p->e);
    stream_close(s);
    p->s = NULL;
}

static bool next_byte_hurries(stream *client, const parked *server, size_t sent_before)
{
    worker *w = worker_of(server->e);
    w->hurried_until_us = 0;
    send_all(client, "x", 1);
    while (!server->s || stream_input(server->s).n == sent_before)
        env_yield(server->e);
    return w->hurried_until_us != 0;
}

static void pipelined_input_keeps_long_slices(env *e, const char *dir)
{
    (void)dir;
    parked p = {.e = e};
    listener *l = listen_on(e, hold_input, &p);
    stream *s = dial(e, listener_port(l));
    check(next_byte_hurries(s, &p, 0));
    check(!next_byte_hurries(s, &p, 1));
    for (p.done = true; p.s;)
        env_yield(e);
    stream_close(s);
    listener_close(l);
}

/* The owner of a connection that waits to be accepted is that of the listener. */
static void outgoing_connections_know_their_peer(env *e, const char *dir)
{
    static const char *const addresses[] = {"127.0.0.2", "::1"};
    (void)dir;
    for (size_t i = 0; i < ARRAY_LEN(addresses); i++) {
        struct sockaddr_storage a;
        stream *s;
        const int n = address_parse(addresses[i], 0, &a, NULL);
        const int listening = socket(a.ss_family, SOCK_STREAM, 0);
        check(bind(listening, (struct sockaddr *)&a, (socklen_t)n) == 0 &&
              listen(listening, 1) == 0);
        check(env_connect(e, addresses[i], address_bound_port(listening), NO_DEADLINE, &s, NULL) ==
              0);
        check(stream_peer_standing(s) == PEER_OPERATOR);
        const int accepted = accept(listening, NULL, NULL);
        check(stream_peer_standing(s) == PEER_OPERATOR);
        close(accepted);
        check(stream_peer_standing(s) == PEER_LOCAL_USER);
        stream_close(s);
        close(listening);
    }
}

const suite_case kernel_cases[] = {
    {"outgoing_connections_know_their_peer", outgoing_connections_know_their_peer},
    {"accept_goes_on", accept_goes_on},
    {"read_of_unknown_length", read_of_unknown_length},
    {"prefetching_needs_reads_that_do_not_wait", prefetching_needs_reads_that_do_not_wait},
    {"only_a_fast_disk_is_polled", only_a_fast_disk_is_polled},
    {"long_work_uses_its_slice_before_it_yields", long_work_uses_its_slice_before_it_yields},
    {"pipelined_input_keeps_long_slices", pipelined_input_keeps_long_slices},
};
const size_t n_kernel_cases = ARRAY_LEN(kernel_cases);
