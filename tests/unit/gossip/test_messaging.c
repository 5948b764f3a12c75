/* Messaging on libuv and loopback addresses: several nodes in one process, and peers that misbehave
 * on purpose. */
#include <stdatomic.h>

#include "gossip/messaging.h"
#include "runtime/trace.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

#define S(n) ((int64_t)((n)*1000000))

/* ---- a log that counts ---- */

static atomic_int warnings;

static void count_line(logger *l, log_level level, const char *file, int line, const char *text)
{
    (void)l, (void)file, (void)line;
    if (level >= LOG_WARN) {
        atomic_fetch_add(&warnings, 1);
        fprintf(stderr, "# %s\n", text);
    }
}

static logger counting = {LOG_DEBUG, count_line};

/* ---- nodes ---- */

typedef struct site {
    messaging *m;
    atomic_int one_way;
    co_event stuck; /* what HANG waits for; never signalled */
} site;

#define VERB_FAIL VERB_TRUNCATE
#define VERB_HANG VERB_RANGE_READ

static int co_fn on_echo(void *arg, request *rq, const message *q, buf *reply)
{
    (void)arg;
    if (q->body.n && q->body.p[0] == 's')
        env_sleep_us(rq->env, 10000);
    check(rq->deadline == NO_DEADLINE || rq->deadline > env_mono_us(rq->env) - S(1));
    buf_bytes(reply, q->body);
    return 0;
}

static int co_fn on_fail(void *arg, request *rq, const message *q, buf *reply)
{
    (void)arg;
    buf_str(reply, "half an answer");
    return err_set(rq->err, ERR_NO_SPACE, "no space, %s", q->peer);
}

static int co_fn on_hang(void *arg, request *rq, const message *q, buf *reply)
{
    (void)arg, (void)q, (void)reply;
    env_sleep_us(rq->env, S(0.4));
    return 0;
}

static int co_fn on_count(void *arg, request *rq, const message *q, buf *reply)
{
    site *s = arg;
    (void)rq, (void)reply;
    check(bytes_eq_str(q->body, "told"));
    atomic_fetch_add(&s->one_way, 1);
    return 0;
}

/* Until something was told. */
static int co_fn on_increment(void *arg, request *rq, const message *q, buf *reply)
{
    site *s = arg;
    (void)q, (void)reply;
    while (!s->one_way && env_mono_us(rq->env) < rq->deadline)
        env_sleep_us(rq->env, 1000);
    return 0;
}

static uint16_t port;

static uint16_t free_port(env *e)
{
    err_info err = {0};
    listener *l;
    check(env_listen(e, "127.0.0.1", 0, NULL, NULL, &l, &err) == 0);
    uint16_t p = listener_port(l);
    listener_close(l);
    return p;
}

static messaging_options options_of(const char *address)
{
    return (messaging_options){.cluster_name = "Test Cluster",
                               .partitioner = PARTITIONER_MURMUR3,
                               .listen_address = address,
                               .broadcast_address = address,
                               .storage_port = port,
                               .generation = 1000,
                               .connect_timeout_us = S(0.5),
                               .queue_bytes = 1 << 20};
}

static void site_start_with(site *s, env *env0, const messaging_options *o)
{
    err_info e = {0};
    *s = (site){.m = messaging_new(env0, o)};
    messaging_handle(s->m, VERB_ECHO, on_echo, s);
    messaging_handle(s->m, VERB_FAIL, on_fail, s);
    messaging_handle(s->m, VERB_HANG, on_hang, s);
    messaging_handle(s->m, VERB_SCHEMA_CHANGE, on_count, s);
    messaging_handle(s->m, VERB_COUNTER_MUTATION, on_increment, s);
    ok(messaging_start(s->m, &e));
}

static void site_start(site *s, env *e, const char *address)
{
    messaging_options o = options_of(address);
    site_start_with(s, e, &o);
}

static void site_start_in(site *s, env *e, const char *address, const char *dc,
                          internode_compression compression)
{
    messaging_options o = options_of(address);
    o.dc = dc;
    o.compression = compression;
    site_start_with(s, e, &o);
}

static void site_stop(site *s)
{
    messaging_stop(s->m);
    s->m = messaging_free(s->m);
}

static int ask(site *s, env *e, const char *peer, verb v, bytes body, int64_t us, arena *a,
               bytes *ret, err_info *err)
{
    *err = (err_info){0};
    request rq = {e, a, err, env_mono_us(e) + us, NULL};
    return messaging_ask(s->m, &rq, &(message){peer, v, body}, ret);
}

static int tell(site *s, env *e, const char *peer, verb v, bytes body)
{
    err_info ignored;
    return messaging_send(s->m, REQUEST(e, NULL, &ignored), &(message){peer, v, body});
}

static int request_empty(site *s, env *e, verb v, int64_t deadline, message_wait *w)
{
    err_info ignored;
    request rq = {e, NULL, &ignored, deadline, NULL};
    return messaging_request(s->m, &rq, &(message){"127.0.0.2", v, BYTES_EMPTY}, w);
}

/* ---- ordinary life ---- */

static void ask_and_answer(env *e0, const char *dir)
{
    (void)dir;
    site a, b;
    arena mem;
    bytes got;
    err_info e;
    arena_init(&mem, 4096);
    site_start(&a, e0, "127.0.0.1");
    site_start(&b, e0, "127.0.0.2");
    ok(ask(&a, e0, "127.0.0.2", VERB_ECHO, BYTES_LIT("hello"), S(2), &mem, &got, &e));
    check(bytes_eq_str(got, "hello"));
    ok(ask(&b, e0, "127.0.0.1", VERB_ECHO, BYTES_EMPTY, S(2), &mem, &got, &e));
    check(got.n == 0);
    uint8_t *big = arena_zalloc(&mem, 5 << 20);
    big[12345] = 7;
    ok(ask(&a, e0, "127.0.0.2", VERB_ECHO, bytes_of(big, 5 << 20), S(5), &mem, &got, &e));
    check(bytes_eq(got, bytes_of(big, 5 << 20)));
    check(ask(&a, e0, "127.0.0.2", VERB_FAIL, BYTES_EMPTY, S(2), &mem, &got, &e) == ERR_NO_SPACE);
    check(!strcmp(e.text, "no space, 127.0.0.1"));
    check(ask(&a, e0, "127.0.0.2", (verb)99, BYTES_EMPTY, S(2), &mem, &got, &e) ==
          ERR_NOT_SUPPORTED);
    check(ask(&a, e0, "127.0.0.1", VERB_ECHO, BYTES_EMPTY, S(2), &mem, &got, &e) == ERR_INVALID);
    ok(tell(&a, e0, "127.0.0.2", VERB_SCHEMA_CHANGE, BYTES_LIT("told")));
    while (!atomic_load(&b.one_way))
        env_sleep_us(e0, 1000);
    messaging_stats st;
    messaging_sum(a.m, &st);
    check(st.pending == 0 && st.connections == 1 && st.sent == 5);
    site_stop(&a);
    site_stop(&b);
    arena_done(&mem);
}

typedef struct crowd {
    site *s;
    env *e;
    int first, left;
    co_event done;
    atomic_int *all_left;
} crowd;

static void crowd_member(void *arg)
{
    crowd *c = arg;
    arena mem;
    bytes got;
    err_info e;
    arena_init(&mem, 256);
    for (int i = 0; i < 20; i++) {
        char *text = arena_printf(&mem, "%s %d", i % 5 ? "fast" : "slow", c->first + i);
        ok(ask(c->s, c->e, i % 2 ? "127.0.0.2" : "127.0.0.3", VERB_ECHO, bytes_str(text), S(10),
               &mem, &got, &e));
        check(bytes_eq_str(got, text));
    }
    arena_done(&mem);
    atomic_fetch_sub(c->all_left, 1);
}

static void crowd_main(void *arg)
{
    crowd *c = arg;
    for (int i = 0; i < 100; i++)
        env_spawn(c->e, crowd_member, c);
}

static void all_workers_ask(env *e0, const char *dir)
{
    (void)dir;
    site s[3];
    atomic_int left = 200;
    for (int i = 0; i < 3; i++)
        site_start(&s[i], e0, ((const char *[]){"127.0.0.1", "127.0.0.2", "127.0.0.3"})[i]);
    crowd c[2] = {{.s = &s[0], .e = e0, .first = 0, .all_left = &left},
                  {.s = &s[0], .e = e0->peers[1], .first = 1000, .all_left = &left}};
    env_post(c[0].e, crowd_main, &c[0]);
    env_post(c[1].e, crowd_main, &c[1]);
    while (atomic_load(&left))
        env_sleep_us(e0, 1000);
    messaging_stats st;
    messaging_sum(s[0].m, &st);
    check(st.connections == 4 && st.replies_received == 4000);
    for (int i = 0; i < 3; i++)
        site_stop(&s[i]);
}

typedef struct tally {
    message_wait w;
    int result, calls;
} tally;

static void count_done(message_wait *w, int result, bytes body, const err_info *err)
{
    tally *t = (tally *)w;
    check((result == 0) == (err == NULL) && (result == 0 || body.p == NULL));
    t->calls++;
    t->result = result;
}

static void requests_call_back_once(env *e0, const char *dir)
{
    (void)dir;
    site a, b;
    err_info e = {0};
    tally t[4] = {{.w.done = count_done},
                  {.w.done = count_done},
                  {.w.done = count_done},
                  {.w.done = count_done}};
    site_start(&a, e0, "127.0.0.1");
    site_start(&b, e0, "127.0.0.2");
    int64_t soon = env_mono_us(e0) + S(0.1), later = env_mono_us(e0) + S(5);
    ok(request_empty(&a, e0, VERB_ECHO, later, &t[0].w));
    ok(request_empty(&a, e0, VERB_HANG, soon, &t[1].w));
    ok(request_empty(&a, e0, VERB_HANG, soon, &t[2].w));
    messaging_cancel(&t[2].w);
    env_sleep_us(e0, S(0.3));
    check(t[0].calls == 1 && t[0].result == 0);
    check(t[1].calls == 1 && t[1].result == ERR_TIMEOUT);
    check(t[2].calls == 0);
    ok(request_empty(&a, e0, VERB_HANG, later, &t[3].w));
    env_sleep_us(e0, S(0.02));
    messaging_peer_down(a.m, "127.0.0.2"); /* ends what waits at once */
    env_sleep_us(e0, S(0.02));
    check(t[3].calls == 1 && t[3].result == ERR_CLOSED);
    env_sleep_us(e0, S(0.5));
    check(t[1].calls == 1 && t[2].calls == 0);
    site_stop(&a);
    site_stop(&b);
}

/* Increments that wait for each other do not keep from arriving what would end that. */
static void increments_hold_up_nobody(env *e0, const char *dir)
{
    enum { MANY = 2000 };
    static tally t[MANY];
    (void)dir;
    site a, b;
    err_info e = {0};
    unsigned done = 0;
    site_start(&a, e0, "127.0.0.1");
    site_start(&b, e0, "127.0.0.2");
    for (unsigned i = 0; i < MANY; i++) {
        t[i] = (tally){.w.done = count_done};
        ok(request_empty(&a, e0, VERB_COUNTER_MUTATION, env_mono_us(e0) + S(20), &t[i].w));
    }
    ok(tell(&a, e0, "127.0.0.2", VERB_SCHEMA_CHANGE, BYTES_LIT("told")));
    while (done < MANY && t[done].result == 0)
        if (t[done].calls)
            done++;
        else
            env_sleep_us(e0, 1000);
    check(done == MANY);
    site_stop(&a);
    site_stop(&b);
}

/* ---- peers that are not there, or stop ---- */

static void absent_peers_fail_fast(env *e0, const char *dir)
{
    (void)dir;
    site a, b;
    arena mem;
    bytes got;
    err_info e;
    arena_init(&mem, 256);
    site_start(&a, e0, "127.0.0.1");
    int64_t start = env_mono_us(e0);
    for (int i = 0; i < 50; i++)
        check(ask(&a, e0, "127.0.0.2", VERB_ECHO, BYTES_EMPTY, S(5), &mem, &got, &e) ==
              ERR_REFUSED);
    check(env_mono_us(e0) - start < S(0.4));
    site_start(&b, e0, "127.0.0.2");
    int tries = 0;
    while (ask(&a, e0, "127.0.0.2", VERB_ECHO, BYTES_EMPTY, S(5), &mem, &got, &e) < 0 &&
           tries++ < 200)
        env_sleep_us(e0, 10000);
    check(tries < 150);
    site_stop(&b);
    env_sleep_us(e0, 20000);
    check(ask(&a, e0, "127.0.0.2", VERB_ECHO, BYTES_EMPTY, S(5), &mem, &got, &e) == ERR_REFUSED);
    site_start(&b, e0, "127.0.0.2");
    messaging_peer_up(a.m, "127.0.0.2"); /* no need to wait for the back-off */
    env_yield(e0);
    ok(ask(&a, e0, "127.0.0.2", VERB_ECHO, BYTES_EMPTY, S(5), &mem, &got, &e));
    site_stop(&b);
    site_stop(&a);
    arena_done(&mem);
}

typedef struct asker {
    site *s;
    env *e;
    int result;
    bool done;
} asker;

static void ask_hang(void *arg)
{
    asker *q = arg;
    arena mem;
    bytes got;
    err_info e;
    arena_init(&mem, 256);
    q->result = ask(q->s, q->e, "127.0.0.2", VERB_HANG, BYTES_EMPTY, S(1), &mem, &got, &e);
    q->done = true;
    arena_done(&mem);
}

static void lost_connections_end_what_waits(env *e0, const char *dir)
{
    (void)dir;
    site a, b;
    asker q = {.s = &a, .e = e0}, own = {.s = &a, .e = e0};
    site_start(&a, e0, "127.0.0.1");
    site_start(&b, e0, "127.0.0.2");
    env_spawn(e0, ask_hang, &q);
    env_sleep_us(e0, S(0.05));
    site_stop(&b);
    while (!q.done)
        env_sleep_us(e0, 1000);
    check(q.result == ERR_CLOSED || q.result == 0); /* the other waited for its handler */
    site_start(&b, e0, "127.0.0.2");
    messaging_peer_up(a.m, "127.0.0.2");
    env_yield(e0);
    env_spawn(e0, ask_hang, &own);
    env_sleep_us(e0, S(0.05));
    site_stop(&a);
    check(own.done && own.result == ERR_CLOSED);
    site_stop(&b);
}

/* A stopped process: the kernel accepts for it, nothing answers. `welcome`: it stopped after the
 * handshake. */
typedef struct stopped {
    env *e;
    bool welcome, ended;
} stopped;

static void stopped_main(void *arg, stream *s)
{
    stopped *p = arg;
    internode_hello h;
    size_t size;
    if (p->welcome) {
        while (internode_read_hello(stream_input(s), &h, &size, NULL) == ERR_EOF)
            check(stream_wait(s, size, NO_DEADLINE) == 0);
        internode_answer a = {VERDICT_WELCOME, INTERNODE_VERSION_MAX, bytes_str("127.0.0.2"), 1,
                              BYTES_EMPTY};
        internode_put_answer(stream_output(s), &a);
        stream_kick(s);
    }
    while (!p->ended)
        env_sleep_us(p->e, 10000);
    stream_close(s);
}

static void stopped_peers_block_nobody(env *e0, const char *dir)
{
    (void)dir;
    site a, c;
    arena mem;
    bytes got;
    listener *l;
    err_info e = {0};
    stopped p = {.e = e0};
    arena_init(&mem, 256);
    site_start(&a, e0, "127.0.0.1");
    site_start(&c, e0, "127.0.0.3");
    ok(env_listen(e0, "127.0.0.2", port, stopped_main, &p, &l, &e));
    int64_t start = env_mono_us(e0);
    check(ask(&a, e0, "127.0.0.2", VERB_ECHO, BYTES_EMPTY, S(0.2), &mem, &got, &e) == ERR_TIMEOUT);
    check(env_mono_us(e0) - start < S(0.4));
    check(ask(&a, e0, "127.0.0.2", VERB_ECHO, BYTES_EMPTY, S(2), &mem, &got, &e) == ERR_REFUSED);
    check(env_mono_us(e0) - start < S(1)); /* the handshake's deadline */
    p.welcome = true;
    messaging_peer_up(a.m, "127.0.0.2");
    env_yield(e0);
    uint8_t *block = arena_zalloc(&mem, 100000);
    check(tell(&a, e0, "127.0.0.2", VERB_MUTATION, bytes_of(block, 10)) == 0);
    env_sleep_us(e0, S(0.05));
    int sent = 0, r;
    while ((r = tell(&a, e0, "127.0.0.2", VERB_MUTATION, bytes_of(block, 100000))) == 0)
        check(++sent < 1000);
    check(r == ERR_OVERLOADED);
    ok(ask(&a, e0, "127.0.0.3", VERB_ECHO, BYTES_LIT("x"), S(1), &mem, &got, &e));
    messaging_peer_down(a.m, "127.0.0.2");
    env_sleep_us(e0, S(0.02));
    messaging_stats st;
    messaging_sum(a.m, &st);
    check(st.connections == 1);
    p.ended = true;
    env_sleep_us(e0, S(0.05));
    listener_close(l);
    site_stop(&a);
    site_stop(&c);
    arena_done(&mem);
}

/* ---- traces ---- */

/* What a node has told of the session, a line for each note. */
typedef struct notebook {
    tracer tracer;
    buf text;
    uuid session;
} notebook;

static void take_notes(tracer *t, trace_events *events)
{
    notebook *n = (notebook *)t;
    n->session = events->session;
    for (uint32_t i = 0; i < events->n; i++) {
        check(i == 0 || events->p[i].at_us > events->p[i - 1].at_us);
        check(i == 0 || events->p[i].elapsed_us >= events->p[i - 1].elapsed_us);
        buf_printf(&n->text, "%s\n", events->p[i].activity);
    }
    arena_done(&events->memory);
}

/* Also with the very first message, which waits for the handshake. */
static void traces_cross_nodes(env *e0, const char *dir)
{
    (void)dir;
    site a, b;
    arena mem;
    bytes got;
    err_info e = {0};
    notebook here = {.tracer.record = take_notes}, there = {.tracer.record = take_notes};
    messaging_options o = options_of("127.0.0.2");
    o.tracer = &there.tracer;
    arena_init(&mem, 256);
    site_start(&a, e0, "127.0.0.1");
    site_start_with(&b, e0, &o);
    uuid session = uuid_time(env_now_us(e0), 0, 7);
    request rq = {
        e0, &mem, &e, env_mono_us(e0) + S(5), "10.0.0.9:5", trace_new(&here.tracer, e0, session)};
    ok(messaging_ask(a.m, &rq, &(message){"127.0.0.2", VERB_ECHO, BYTES_EMPTY}, &got));
    trace_unref(rq.trace);
    check(uuid_eq(here.session, session) && uuid_eq(there.session, session));
    check(bytes_eq_str(buf_view(&here.text), "Sending ECHO message to /127.0.0.2\n"
                                             "Processing response from /127.0.0.2\n"));
    check(bytes_eq_str(buf_view(&there.text), "ECHO message received from /127.0.0.1\n"
                                              "Enqueuing response to /127.0.0.1\n"));
    buf_done(&here.text);
    buf_done(&there.text);
    site_stop(&a);
    site_stop(&b);
    arena_done(&mem);
}

/* ---- who is refused ---- */

static void refuse(env *e0, site *a, const messaging_options *o, const char *why)
{
    site b;
    arena mem;
    bytes got;
    err_info e;
    arena_init(&mem, 256);
    site_start_with(&b, e0, o);
    int before = atomic_load(&warnings);
    for (int i = 0; i < 5; i++)
        check(ask(&b, e0, "127.0.0.1", VERB_ECHO, BYTES_EMPTY, S(1), &mem, &got, &e) ==
              ERR_REFUSED);
    check(strstr(e.text, why));
    check(atomic_load(&warnings) - before == 2); /* one line on each side */
    site_stop(&b);
    (void)a;
    arena_done(&mem);
}

static void strangers_are_refused(env *e0, const char *dir)
{
    (void)dir;
    site a;
    site_start(&a, e0, "127.0.0.1");
    messaging_options o = options_of("127.0.0.2");
    o.cluster_name = "Another";
    refuse(e0, &a, &o, "is of cluster \"Another\", this node of \"Test Cluster\"");
    o = options_of("127.0.0.2");
    o.partitioner = PARTITIONER_RANDOM;
    refuse(e0, &a, &o, "does not use this node's partitioner");
    site_stop(&a);
}

static bool was_closed(env *e, const char *text)
{
    stream *s;
    err_info err = {0};
    check(env_connect(e, "127.0.0.1", port, env_mono_us(e) + S(1), &s, &err) == 0);
    buf_str(stream_output(s), text);
    stream_kick(s);
    int r = *text ? stream_wait(s, 1, env_mono_us(e) + S(1)) : ERR_EOF;
    stream_close(s);
    return r == ERR_EOF || r == ERR_IO;
}

static void garbage_is_one_line(env *e0, const char *dir)
{
    (void)dir;
    site a;
    site_start(&a, e0, "127.0.0.1");
    int before = atomic_load(&warnings);
    check(was_closed(e0, "")); /* a probe: silent */
    env_sleep_us(e0, S(0.05));
    check(atomic_load(&warnings) == before);
    for (int i = 0; i < 3; i++)
        check(was_closed(e0, "GET / HTTP/1.1\r\n\r\n"));
    env_sleep_us(e0, S(0.05));
    check(atomic_load(&warnings) == before + 1);
    site_stop(&a);
}

/* A node that was given this node's address, and garbage after a proper handshake. */
static void impostors_are_refused(env *e0, const char *dir)
{
    (void)dir;
    site a;
    stream *s;
    err_info err = {0};
    internode_answer answer;
    size_t size;
    site_start(&a, e0, "127.0.0.1");
    for (int i = 0; i < 2; i++) {
        internode_hello h = {1,
                             INTERNODE_VERSION_MAX,
                             PURPOSE_MESSAGES,
                             PARTITIONER_MURMUR3,
                             bytes_str("Test Cluster"),
                             bytes_str(i ? "127.0.0.9" : "127.0.0.1"),
                             2000};
        check(env_connect(e0, "127.0.0.1", port, env_mono_us(e0) + S(1), &s, &err) == 0);
        internode_put_hello(stream_output(s), &h);
        stream_kick(s);
        while (internode_read_answer(stream_input(s), &answer, &size, &err) == ERR_EOF)
            check(stream_wait(s, size, env_mono_us(e0) + S(1)) == 0);
        check(answer.verdict == (i ? VERDICT_WELCOME : VERDICT_ADDRESS));
        check(i || strstr((const char *)answer.reason.p, "a newer generation 2000"));
        stream_consume(s, size);
        for (int k = 0; k < 40; k++)
            buf_str(stream_output(s), "x");
        stream_kick(s);
        int r = stream_wait(s, 1, env_mono_us(e0) + S(1));
        check(r == ERR_EOF || r == ERR_IO);
        stream_close(s);
    }
    site_stop(&a);
}

/* ---- compression ---- */

/* Echoes bodies from one byte to many blocks. Returns whether both sides compressed them. */
static bool echoes_compressed(site *from, site *to, env *e, const char *address)
{
    messaging_stats before[2], after[2];
    arena mem;
    arena_init(&mem, 4096);
    messaging_sum(from->m, &before[0]);
    messaging_sum(to->m, &before[1]);
    for (size_t n = 1; n < 5 << 20; n *= 9) {
        bytes got;
        err_info err;
        uint8_t *body = arena_alloc(&mem, n);
        for (size_t i = 0; i < n; i++)
            body[i] = (uint8_t)(i % 251);
        check(ask(from, e, address, VERB_ECHO, bytes_of(body, n), S(20), &mem, &got, &err) == 0);
        check(bytes_eq(got, bytes_of(body, n)));
    }
    arena_done(&mem);
    messaging_sum(from->m, &after[0]);
    messaging_sum(to->m, &after[1]);
    bool compressed = after[0].compression.input_bytes > before[0].compression.input_bytes;
    check(compressed == (after[1].compression.input_bytes > before[1].compression.input_bytes));
    check(after[0].compression.output_bytes <= after[0].compression.input_bytes / 10);
    return compressed;
}

static void the_connecting_node_chooses_compression(env *e0, const char *dir)
{
    (void)dir;
    site none, remote, all;
    site_start_in(&none, e0, "127.0.0.1", "east", COMPRESS_NO_LINKS);
    site_start_in(&remote, e0, "127.0.0.2", "east", COMPRESS_REMOTE_LINKS);
    site_start_in(&all, e0, "127.0.0.3", "west", COMPRESS_ALL_LINKS);
    check(!echoes_compressed(&none, &all, e0, "127.0.0.3"));
    check(!echoes_compressed(&remote, &none, e0, "127.0.0.1"));
    check(echoes_compressed(&remote, &all, e0, "127.0.0.3"));
    check(echoes_compressed(&all, &none, e0, "127.0.0.1"));
    site_stop(&none);
    site_stop(&remote);
    site_stop(&all);
}

static void a_corrupt_block_ends_its_connection(env *e0, const char *dir)
{
    (void)dir;
    site a;
    stream *s;
    err_info err = {0};
    internode_answer answer;
    size_t size;
    internode_hello h = {.version_min = 1,
                         .version_max = INTERNODE_VERSION_MAX,
                         .partitioner = PARTITIONER_MURMUR3,
                         .cluster_name = bytes_str("Test Cluster"),
                         .address = bytes_str("127.0.0.9"),
                         .workers = 1,
                         .compression = COMPRESS_ALL_LINKS};
    int before = atomic_load(&warnings);
    site_start(&a, e0, "127.0.0.1");
    check(env_connect(e0, "127.0.0.1", port, NO_DEADLINE, &s, &err) == 0);
    internode_put_hello(stream_output(s), &h);
    stream_kick(s);
    while (internode_read_answer(stream_input(s), &answer, &size, &err) == ERR_EOF)
        check(stream_wait(s, size, NO_DEADLINE) == 0);
    check(answer.is_compressed);
    stream_consume(s, size);
    buf_bytes(stream_output(s), BYTES_LIT("\x00\x03\x10\x00\xff\xff\xff"));
    stream_kick(s);
    int r = stream_wait(s, 1, NO_DEADLINE);
    check((r == ERR_EOF || r == ERR_IO) && atomic_load(&warnings) == before + 1);
    stream_close(s);
    site_stop(&a);
}

/* ---- addresses ---- */

/* Nobody listens where the other one is called; it is found elsewhere. */
static const char *find_near(void *arg, env *e, const char *peer)
{
    (void)arg, (void)e;
    return strcmp(peer, "127.0.0.9") ? peer : "127.0.0.2";
}

static void peers_are_found_elsewhere(env *e0, const char *dir)
{
    (void)dir;
    site a, b;
    arena mem;
    bytes reply;
    err_info err;
    messaging_options here = options_of("127.0.0.1"), there = options_of("127.0.0.2");
    arena_init(&mem, 256);
    here.find = find_near;
    there.broadcast_address = "127.0.0.9";
    site_start_with(&a, e0, &here);
    site_start_with(&b, e0, &there);
    check(ask(&a, e0, "127.0.0.9", VERB_ECHO, BYTES_LIT("x"), S(2), &mem, &reply, &err) == 0);
    check(messaging_is_connected(a.m, e0, "127.0.0.9"));
    site_stop(&a);
    site_stop(&b);
    arena_done(&mem);
}

/* ---- running ---- */

typedef struct run {
    runtime *r;
    void (*fn)(env *e, const char *dir);
} run;

static void run_main(void *arg)
{
    run *r = arg;
    env *e = runtime_env(r->r, 0);
    port = free_port(e);
    r->fn(e, NULL);
    runtime_stop(r->r);
}

static void on_two_workers(void **state)
{
    runtime_options o = {.workers = 2, .io_threads = 1, .long_threads = 1, .log = &counting};
    run r = {.fn = ((const suite_case *)*state)->fn};
    r.r = runtime_new_uv(&o);
    runtime_run(r.r, run_main, &r);
    runtime_free(r.r);
}

static const suite_case cases[] = {
    {"ask_and_answer", ask_and_answer},
    {"all_workers_ask", all_workers_ask},
    {"requests_call_back_once", requests_call_back_once},
    {"increments_hold_up_nobody", increments_hold_up_nobody},
    {"absent_peers_fail_fast", absent_peers_fail_fast},
    {"lost_connections_end_what_waits", lost_connections_end_what_waits},
    {"stopped_peers_block_nobody", stopped_peers_block_nobody},
    {"traces_cross_nodes", traces_cross_nodes},
    {"strangers_are_refused", strangers_are_refused},
    {"garbage_is_one_line", garbage_is_one_line},
    {"impostors_are_refused", impostors_are_refused},
    {"the_connecting_node_chooses_compression", the_connecting_node_chooses_compression},
    {"a_corrupt_block_ends_its_connection", a_corrupt_block_ends_its_connection},
    {"peers_are_found_elsewhere", peers_are_found_elsewhere},
};

TEST_MAIN()
{
    struct CMUnitTest t[ARRAY_LEN(cases)];
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        t[i] = (struct CMUnitTest){cases[i].name, on_two_workers, NULL, NULL, (void *)&cases[i]};
    return _cmocka_run_group_tests("messaging", t, ARRAY_LEN(cases), NULL, NULL);
}
