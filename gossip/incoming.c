/* The requests on a connection that a peer has made. Each runs on a coroutine. */
#include "gossip/incoming.h"

#include <stdlib.h>

#include "base/must.h"
#include "runtime/trace.h"

enum {
    INCOMING_MAX = 4096,
    IN_FLIGHT_MAX = 1024, /* each for writes, for reads, and for other requests */
    IN_FLIGHT_MIN = 16,   /* writes or reads that may always run, whatever other connections do */
    PARKED_PATIENCE_US = 100000,
    INCREMENTS_MAX = 4096, /* more are refused */
    UNSENT_MAX = 1 << 20,
    TASK_ARENA = 8 << 10,
    TASK_KEEP = 64 << 10, /* a task with a larger reply is not pooled */
};

typedef struct task {
    list link;
    incoming *from;
    internode_frame frame;
    const char *to;  /* who is to answer it; NULL: this node */
    bool is_refused; /* a write or a read for which there is no room */
    arena arena;
    buf reply;
} task;

/* ---- requests ---- */

static task *task_get(incoming *c, const internode_frame *f, bytes to)
{
    lane *l = c->lane;
    list *pooled = list_pop(&l->idle_tasks);
    task *t = pooled ? container_of(pooled, task, link) : xzalloc(sizeof *t);
    if (pooled) {
        l->n_idle_tasks--;
    } else {
        arena_init(&t->arena, TASK_ARENA);
        if (l->m->memory)
            arena_open_account(&t->arena, l->m->memory);
    }
    t->from = c;
    t->frame = *f;
    t->to = to.p ? arena_str(&t->arena, to) : NULL;
    t->frame.body = arena_copy(&t->arena, f->body);
    t->frame.client = arena_copy(&t->arena, f->client);
    t->frame.trace = arena_copy(&t->arena, f->trace);
    return t;
}

static void task_free(task *t)
{
    if (t->arena.account)
        account_leave(t->arena.account);
    arena_done(&t->arena);
    buf_done(&t->reply);
    free(t);
}

/* What a pooled task keeps counts against the allowance of its next request, which would then
 * have to wait for the memory of others. */
static void task_put(lane *l, task *t)
{
    const memory_account *a = t->arena.account;
    bool holds_budget = a && (a->shared || a->has_reserve || a->extensions || a->refs > 1);
    arena_reset(&t->arena);
    if (holds_budget || l->n_idle_tasks >= IDLE_TASKS_MAX ||
        t->arena.used > ACCOUNT_ALLOWANCE / 2 || t->reply.cap > TASK_KEEP) {
        task_free(t);
        return;
    }
    t->reply.n = 0;
    list_push(l->idle_tasks.next, &t->link); /* first: its memory is warm */
    l->n_idle_tasks++;
}

/* An error replaces the body. */
static void put_reply(incoming *c, const internode_frame *request, buf *body, int result,
                      err_info *err)
{
    channel *to = &c->channel;
    internode_frame f = {.verb = request->verb, .flags = FRAME_REPLY, .id = request->id};
    if (result == 0 && body->n > INTERNODE_BODY_MAX)
        result = err_set(err, ERR_TOO_LARGE, "the reply is too large (%zu bytes)", body->n);
    if (result < 0) {
        if (!err->code)
            err_set(err, result, "%s", err_text(result));
        if (err->code == ERR_NEEDS_MEMORY) /* it is sent as ERR_OVERLOADED */
            err->code = ERR_OVERLOADED;
        f.flags |= FRAME_ERROR;
        body->n = 0;
        error_body_encode(err, body);
    }
    f.body = buf_view(body);
    internode_put_frame(channel_output(to), &f);
    channel_kick(to);
    message_counts *counts = &c->lane->stats.replies[class_of(&f)];
    stat_add(c->gone ? &counts->dropped : &counts->sent, 1);
}

/* Its session is the coordinator's; what happens here is told by this node. */
static trace *trace_of(const task *t)
{
    const lane *l = t->from->lane;
    uuid session;
    if (!t->frame.trace.p || !l->m->tracer)
        return NULL;
    memcpy(session.b, t->frame.trace.p, sizeof session.b);
    return trace_new(l->m->tracer, l->env, session);
}

/* Forwards a request from another data center. If that fails, its sender may try directly. */
static int co_fn pass_on(task *t, request *rq)
{
    bytes reply;
    message q = {t->to, (verb)t->frame.verb, t->frame.body, t->frame.since_us, t->frame.cl};
    int r = link_check_forwarding(t->from->lane, t->to, rq->err);
    if (r == 0)
        r = messaging_ask(t->from->lane->m, rq, &q, &reply);
    if (r == 0)
        buf_bytes(&t->reply, reply);
    return r == ERR_OVERLOADED
               ? err_set(rq->err, ERR_REFUSED, "the send queue to /%s is full", t->to)
               : r;
}

/* Gives a request the service level that its coordinator has sent, or none. */
static void set_share(memory_account *a, const internode_share *s, int64_t now_us)
{
    a->share.level = 0;
    if (s->level)
        a->share = (work_share){.level = s->level,
                                .shares = s->shares,
                                .began_us = now_us,
                                .slowed_until_us = now_us + s->slowed_ms * 1000LL};
}

static int co_fn call_handler(task *t, sync_point *reply_after, err_info *err)
{
    incoming *c = t->from;
    lane *l = c->lane;
    const internode_frame *f = &t->frame;
    const handler *h = f->verb < VERBS ? &l->m->handlers[f->verb] : NULL;
    if (!h || !h->fn)
        return err_set(err, ERR_NOT_SUPPORTED, "verb %u is not supported yet by /%s", f->verb,
                       l->m->broadcast_address);
    if (f->verb == VERB_COUNTER_MUTATION && c->running[TASK_INCREMENT].n > INCREMENTS_MAX)
        return err_set(err, ERR_OVERLOADED, "too many counter updates are pending");
    if (t->is_refused)
        return err_set(err, ERR_REFUSED, "too many requests are pending");
    int64_t now = env_mono_us(l->env);
    request rq = {
        .env = l->env,
        .arena = &t->arena,
        .err = err,
        .deadline = f->timeout_ms == UINT32_MAX ? NO_DEADLINE : now + f->timeout_ms * 1000LL,
        .client = f->client.p ? arena_str(&t->arena, f->client) : NULL,
        .trace = trace_of(t),
        .account = t->arena.account,
        .may_use_reserve = f->may_use_reserve,
    };
    message q = {c->peer, (verb)f->verb, f->body, f->since_us, f->cl, .reply_after = reply_after};
    if (t->to)
        TRACE(&rq, "Enqueuing forwarded write to /%s", t->to);
    else
        TRACE(&rq, "%s message received from /%s", verb_name(f->verb), c->peer);
    if (rq.account) {
        account_set_cap(rq.account, f->is_capped ? rq.account->held + ACCOUNT_SMALL_READ : 0);
        set_share(rq.account, &f->share, now);
    }
    int r = l->m->guard ? l->m->guard(l->m->guard_arg, &rq, &q) : 0;
    if (r == 0)
        r = t->to ? pass_on(t, &rq) : h->fn(h->arg, &rq, &q, &t->reply);
    if (!(f->flags & FRAME_ONE_WAY))
        TRACE(&rq, "Enqueuing response to /%s", c->peer);
    trace_unref(rq.trace);
    return r;
}

static task_kind kind_of(const internode_frame *f)
{
    switch (f->verb) {
    case VERB_MUTATION:
    case VERB_READ_REPAIR:
    case VERB_FORWARD:
    case VERB_PAXOS_PREPARE:
    case VERB_PAXOS_PROPOSE:
    case VERB_TRUNCATE:
        return TASK_WRITE;
    case VERB_READ:
    case VERB_READ_HASH:
    case VERB_RANGE_READ:
        return TASK_READ;
    case VERB_COUNTER_MUTATION:
        return TASK_INCREMENT;
    default:
        return TASK_OTHER;
    }
}

static message_volume total_running(const incoming *c)
{
    message_volume all = {0};
    for (task_kind k = 0; k < TASK_KINDS; k++)
        volume_add(&all, c->running[k]);
    return all;
}

/* A large reply stays on its request's account until the peer has read those before it. */
static void co_fn wait_for_reader(task *t)
{
    stream *s = t->from->channel.stream;
    account_charge(t->arena.account, t->reply.n);
    if (stream_unsent(s) > UNSENT_MAX)
        stream_drain(s, UNSENT_MAX / 2, NO_DEADLINE);
    account_release(t->arena.account, t->reply.n);
}

static bool is_within_limits(const incoming *c, message_volume v)
{
    const memory_budget *b = c->lane->m->memory;
    return v.n < IN_FLIGHT_MAX && (!b || v.bytes <= b->shared_max / 8);
}

/* Whether the worker has too many reads, or too many writes that storage delays. No budget counts a
 * request's stack and allowance, and coordinators do not wait for a replica that lags. Other writes
 * do not count: they may wait for a peer's write, as those of views do, so a low limit on them
 * would let two nodes wait for each other. */
static bool is_crowded(const lane *l, task_kind kind)
{
    const messaging *m = l->m;
    const size_t n = kind == TASK_READ ? l->n_reads
                     : m->held_writes  ? m->held_writes(m->arg, l->env)
                                       : 0;
    return m->memory && n * ACCOUNT_ALLOWANCE * l->env->workers >= 2 * m->memory->shared_max;
}

/* Whether the connection may start another request of b's kind, a read or a write. If not, the
 * connection has a running one, whose end will wake the backlog. */
static bool can_start(const parked_requests *b)
{
    const incoming *c = b->of;
    const message_volume running = c->running[b->kind];
    return is_within_limits(c, running) &&
           (running.n < IN_FLIGHT_MIN || !is_crowded(c->lane, b->kind));
}

static bool has_parked_requests(const incoming *c)
{
    return c->writes.frames.n || c->reads.frames.n;
}

/* Whether the connection may start more requests that are neither writes nor reads. If not, it is
 * not read. */
static bool has_room(const incoming *c)
{
    const message_volume *other = &c->running[TASK_OTHER];
    return is_within_limits(
        c, (message_volume){other->n, other->bytes + c->running[TASK_INCREMENT].bytes});
}

static void end_request(incoming *c, const internode_frame *f)
{
    lane *l = c->lane;
    const bool is_awaited = c->gone || has_parked_requests(c) || !has_room(c);
    const task_kind kind = kind_of(f);
    c->running[kind].n--;
    c->running[kind].bytes -= f->body.n;
    l->n_reads -= kind == TASK_READ;
    stat_add(&l->stats.replying, -1);
    if (is_awaited)
        co_signal(l->env, &c->settled);
}

/* An empty reply that waits for a sync. Its request still counts as running, which bounds the held
 * replies, but it has no task and no coroutine. */
typedef struct held_reply {
    sync_waiter waiter;
    incoming *to;
    uint64_t id;
    size_t request_bytes;
    uint16_t verb;
} held_reply;

static void release_reply(sync_waiter *w, int result, const err_info *why)
{
    held_reply *h = container_of(w, held_reply, waiter);
    const internode_frame request = {.verb = h->verb, .id = h->id, .body.n = h->request_bytes};
    buf body = {0};
    err_info err;
    if (result < 0)
        err = *why;
    put_reply(h->to, &request, &body, result, &err);
    buf_done(&body);
    end_request(h->to, &request);
    free(h);
}

static void hold_reply(const task *t, sync_point until)
{
    held_reply *h = xmalloc(sizeof *h);
    *h = (held_reply){{until, release_reply}, t->from, t->frame.id, t->frame.body.n, t->frame.verb};
    sync_point_notify(t->from->lane->env, &h->waiter);
}

static void co_fn task_main(void *arg)
{
    task *t = arg;
    incoming *c = t->from;
    lane *l = c->lane;
    err_info err = {0};
    account_enter(t->arena.account);
    sync_point unsynced = {0};
    const bool replies = !(t->frame.flags & FRAME_ONE_WAY);
    int r = call_handler(t, replies ? &unsynced : NULL, &err);
    account_enter(NULL);
    if (t->reply.n > ACCOUNT_ALLOWANCE)
        wait_for_reader(t);
    if (r == 0 && unsynced.source) {
        hold_reply(t, unsynced);
    } else {
        if (replies)
            put_reply(c, &t->frame, &t->reply, r, &err);
        end_request(c, &t->frame);
    }
    task_put(l, t);
}

static void start_task(incoming *c, const internode_frame *f, bytes to, bool is_refused)
{
    task *t = task_get(c, f, to);
    t->is_refused = is_refused;
    const task_kind kind = kind_of(f);
    volume_add(&c->running[kind], (message_volume){1, f->body.n});
    c->lane->n_reads += kind == TASK_READ;
    volume_add(&c->received, (message_volume){1, f->body.n});
    stat_add(&c->lane->stats.replying, 1);
    env_spawn(c->lane->env, task_main, t);
}

/* Those for others first: their way is longer. */
static int start_forwarded(incoming *c, const internode_frame *f, bool is_refused, err_info *e)
{
    forward_body b;
    arena a;
    arena_init(&a, 256);
    int r = forward_body_decode(f->body, &a, &b, e);
    internode_frame copy = *f;
    for (uint32_t i = 0; r == 0 && i <= b.n; i++) {
        copy.verb = b.verb;
        copy.body = b.question;
        copy.id = i < b.n ? b.copies[i].id : f->id;
        start_task(c, &copy, i < b.n ? b.copies[i].address : BYTES_NULL, is_refused);
    }
    arena_done(&a);
    return r;
}

static int start_request(incoming *c, const internode_frame *f, bool is_refused, err_info *e)
{
    if (f->verb == VERB_FORWARD)
        return start_forwarded(c, f, is_refused, e);
    start_task(c, f, BYTES_NULL, is_refused);
    return 0;
}

/* ---- parked writes and reads ---- */

static bool can_unpark(const backlog *frames, const backlog_entry *first)
{
    (void)first;
    const parked_requests *b = container_of(frames, parked_requests, frames);
    return b->of->gone || can_start(b);
}

/* Decodes the frame of a queued request, and shortens its timeout by its wait. Returns false if no
 * time is left. */
static bool decode_parked(const backlog_entry *e, int64_t now_us, internode_frame *ret)
{
    size_t size;
    const int r = internode_read_frame(bytes_of(e->frame, e->size), ret, &size, NULL);
    must(r == 0);
    if (ret->timeout_ms == UINT32_MAX)
        return true;
    const int64_t left_ms = ret->timeout_ms - (now_us - e->arrived_us) / 1000;
    ret->timeout_ms = left_ms > 0 ? (uint32_t)left_ms : 0;
    ret->share.slowed_ms = 0; /* it has waited, and others wait for its place */
    return left_ms > 0;
}

/* Starts the first queued (parked) request, once the peer has read most replies. Drops one that is
 * past its deadline: the coordinator has given up the read, or has stored a hint for the write. */
static void co_fn unpark(backlog *frames, const backlog_entry *first)
{
    const parked_requests *b = container_of(frames, parked_requests, frames);
    incoming *c = b->of;
    internode_frame f;
    if (!c->gone && stream_unsent(c->channel.stream) > UNSENT_MAX)
        stream_drain(c->channel.stream, UNSENT_MAX / 2, NO_DEADLINE);
    *b->lane_bytes -= sizeof *first + first->size;
    if (c->gone)
        return;
    if (!decode_parked(first, env_mono_us(frames->env), &f))
        stat_add(&c->lane->stats.replies[class_of(&f)].dropped, 1);
    else if (start_request(c, &f, false, NULL) < 0)
        stream_shut(c->channel.stream);
}

static void parked_init(parked_requests *b, incoming *c, task_kind kind, size_t *lane_bytes)
{
    *b = (parked_requests){{c->lane->env, &c->settled, can_unpark, unpark}, c, kind, lane_bytes};
    backlog_init(&b->frames);
}

static bool can_park(const parked_requests *b)
{
    return !b->frames.n || *b->lane_bytes < b->of->lane->m->queue_bytes;
}

/* Waits until the queue of parked (not yet started) requests has room for another, as long as they
 * start without much delay; later requests meanwhile wait in the socket. Otherwise it returns, and
 * they are refused. The coordinator then sends them again, asks another replica or stores hints. */
static void co_fn await_parking_space(parked_requests *b)
{
    env *e = b->of->lane->env;
    while (!can_park(b)) {
        const int64_t until_us = backlog_first(&b->frames)->arrived_us + PARKED_PATIENCE_US;
        if (env_mono_us(e) >= until_us)
            return;
        co_wait(e, &b->of->settled, until_us);
    }
}

/* Starts a peer's request. If too many reads or writes are running, queues (parks) it, or refuses
 * it if the queue is full. */
static int take_request(incoming *c, const internode_frame *f, bytes encoded, err_info *e)
{
    const task_kind kind = kind_of(f);
    parked_requests *b = kind == TASK_WRITE ? &c->writes : kind == TASK_READ ? &c->reads : NULL;
    if (!b || (!b->frames.n && can_start(b)))
        return start_request(c, f, false, e);
    if (!can_park(b))
        return start_request(c, f, true, e);
    backlog_entry *entry = backlog_entry_new(encoded.n, env_mono_us(c->lane->env));
    memcpy(entry->frame, encoded.p, encoded.n);
    *b->lane_bytes += sizeof *entry + entry->size;
    backlog_push(&b->frames, entry);
    return 0;
}

/* ---- the connection ---- */

/* Takes every whole frame that has arrived; returns how many bytes of input the next one needs, or
 * an error that ends the connection. */
static int64_t co_fn take_frames(incoming *c, err_info *e)
{
    for (;;) {
        internode_frame f;
        size_t size;
        await_parking_space(&c->writes);
        await_parking_space(&c->reads);
        if (!has_room(c) || stream_unsent(c->channel.stream) > UNSENT_MAX ||
            background_is_stopping(&c->lane->tasks))
            return INTERNODE_HEADER;
        const bytes in = channel_input(&c->channel);
        int r = internode_read_frame(in, &f, &size, e);
        if (r == ERR_EOF)
            return (int64_t)size;
        if (r == 0 && (f.flags & FRAME_REPLY))
            r = err_set(e, ERR_PROTOCOL, "a reply where requests are expected");
        if (r == 0)
            r = take_request(c, &f, bytes_of(in.p, size), e);
        if (r < 0)
            return r;
        stat_add(&c->lane->stats.received, 1);
        channel_consume(&c->channel, size);
    }
}

static void co_fn wait_for_room(incoming *c)
{
    while (!has_room(c))
        co_wait(c->lane->env, &c->settled, NO_DEADLINE);
}

/* Takes requests until the connection ends. If the peer has broken the protocol, e says how. */
static void co_fn serve(incoming *c, err_info *e)
{
    while (!background_is_stopping(&c->lane->tasks)) {
        int64_t need = take_frames(c, e);
        if (need < 0)
            return;
        wait_for_room(c);
        if (stream_unsent(c->channel.stream) > UNSENT_MAX &&
            stream_drain(c->channel.stream, UNSENT_MAX / 2, NO_DEADLINE) < 0)
            return;
        if (channel_input(&c->channel).n >= (size_t)need)
            continue;
        if (channel_wait(&c->channel, (size_t)need, e) < 0)
            return;
    }
}

static void co_fn run_connection(void *arg)
{
    incoming *c = arg;
    lane *l = c->lane;
    l->n_incoming++;
    co_event_init(&c->settled);
    parked_init(&c->writes, c, TASK_WRITE, &l->parked_write_bytes);
    parked_init(&c->reads, c, TASK_READ, &l->parked_read_bytes);
    list_push(&l->incoming, &c->link);
    err_info e = {0};
    if (incoming_greet(c) == 0)
        serve(c, &e);
    if (e.code)
        log_warn(l->env->log, "Closing the connection of /%s, which sent %s", c->peer, e.text);
    c->gone = true;
    while (total_running(c).n || has_parked_requests(c))
        co_wait(l->env, &c->settled, NO_DEADLINE);
    list_remove(&c->link);
    l->n_incoming--;
}

static void co_fn run_and_close(incoming *c)
{
    lane *l = c->lane;
    if (!background_is_stopping(&l->tasks) && l->n_incoming < INCOMING_MAX)
        background_run(&l->tasks, run_connection, c);
    stream *s = c->channel.stream;
    channel_done(&c->channel);
    if (s)
        stream_close(s);
}

void co_fn incoming_main(void *arg, stream *s)
{
    run_and_close(&(incoming){.lane = arg, .channel.stream = s});
}

void co_fn incoming_moved(void *arg, stream *s)
{
    run_and_close(&(incoming){.lane = arg, .channel.stream = s, .moved = true});
}

void incoming_shut(lane *l, const char *peer)
{
    for (list *i = l->incoming.next; i != &l->incoming; i = i->next) {
        incoming *c = container_of(i, incoming, link);
        if (!peer || !strcmp(c->peer, peer))
            stream_shut(c->channel.stream);
    }
}

void incoming_shut_unproven(lane *l, const map *spared_ips)
{
    const trust t = messaging_trust(l->m);
    for (list *i = l->incoming.next; i != &l->incoming; i = i->next) {
        const incoming *c = container_of(i, incoming, link);
        stream *s = c->channel.stream;
        if (s && !c->needs_no_secret && memcmp(&c->secret, t.secrets, sizeof c->secret) != 0 &&
            !map_get(spared_ips, bytes_str(stream_peer_ip(s))))
            stream_shut(s);
    }
}

void incoming_add_traffic(const lane *l, const map *by_address)
{
    for (list *i = l->incoming.next; i != &l->incoming; i = i->next) {
        const incoming *c = container_of(i, incoming, link);
        peer_traffic *t = map_get(by_address, bytes_str(c->peer));
        if (!t)
            continue;
        volume_add(&t->received, c->received);
        volume_add(&t->running, total_running(c));
    }
}

void incoming_done(lane *l)
{
    list *t;
    while ((t = list_pop(&l->idle_tasks)))
        task_free(container_of(t, task, link));
}
