#include "server/native/handoff.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "runtime/rare_path.h"
#include "server/native/call.h"

enum {
    HANDOFF_BYTES = 64 << 10, /* of requests */
    UNREAD_BYTES = 128 << 10, /* of answers, after which a proxy checks that the client reads */
    REPORT_US = 1000,         /* answers wait at most about so long for the rest to start */
};

typedef struct handoff {
    native_connection proxy;
    buf messages;
    unsigned started; /* requests since the last report, with those that were running then */
    size_t produced;  /* bytes of answers that were reported since the client was seen to read */
    int64_t reported_us;
    bool awaits_reader; /* no request starts until the client has read its answers */
    int64_t arrived_us; /* when the last message arrived, by client_clock_us */
} handoff;

/* Requests that have ended on a proxy. */
typedef struct report {
    native_connection *origin;
    buf answers;
    unsigned requests;
    size_t request_bytes;
    uint64_t request_ns;
    int64_t resumed_us; /* when a rate limit last let the proxy continue */
} report;

/* ---- calls to the origin ---- */

typedef struct origin_call {
    native_connection *origin;
    origin_fn *fn;
    void *arg;
} origin_call;

static void co_fn run_origin_call(void *arg)
{
    const origin_call *call = arg;
    call->fn(call->origin, call->arg);
}

void co_fn handoff_call_origin(native_connection *c, origin_fn *fn, void *arg)
{
    if (c->origin)
        env_call(c->worker->env, c->origin->worker->env, run_origin_call,
                 &(origin_call){c->origin, fn, arg});
    else
        fn(c, arg);
}

/* After an error, the remaining requests run and their answers are discarded. */
static void co_fn wait_for_reader(native_connection *c, void *arg)
{
    (void)arg;
    if (native_wait_for_large_answer(c))
        client_wait_for_reader(&c->base, true);
}

/* ---- reports ---- */

static void co_fn receive_report(void *arg)
{
    report *r = arg;
    native_connection *c = r->origin;
    size_t waiting_bytes = c->streaming ? r->answers.n : 0;
    account_charge(c->base.account, waiting_bytes);
    if (native_wait_for_large_answer(c))
        buf_bytes(stream_output(c->stream), buf_view(&r->answers));
    account_release(c->base.account, waiting_bytes + r->request_bytes);
    c->request_ns = r->request_ns;
    c->base.resumed_us = MAX(c->base.resumed_us, r->resumed_us);
    native_end_requests(c, r->requests, r->request_bytes);
    buf_done(&r->answers);
    free(r);
}

/* Passes the answers to the origin, after their writes have been appended to a commit log segment.
 * The origin may be gone once it has the report of the last request. */
static void send_report(handoff *h)
{
    native_connection *c = &h->proxy;
    h->reported_us = env_mono_us(c->worker->env);
    if (h->started == c->in_flight)
        return;
    report *r = xmalloc(sizeof *r);
    *r = (report){c->origin, c->deferred, h->started - c->in_flight, c->ended_bytes, c->request_ns};
    r->resumed_us = c->base.resumed_us;
    h->started = c->in_flight;
    h->produced += c->deferred.n;
    c->deferred = (buf){0};
    c->ended_bytes = 0;
    env_run_hooks(c->worker->env);
    env_post(c->origin->worker->env, receive_report, r);
}

/* ---- on the idle worker ---- */

static void co_fn wait_for_an_end(handoff *h)
{
    send_report(h);
    co_wait(h->proxy.worker->env, &h->proxy.settled, NO_DEADLINE);
}

/* Runs on its own coroutine, so that the requests that end meanwhile are still reported. Their
 * answers are charged to the connection only then. */
static void co_fn await_reader(void *arg)
{
    handoff *h = arg;
    handoff_call_origin(&h->proxy, wait_for_reader, NULL);
    h->awaits_reader = false;
    co_signal(h->proxy.worker->env, &h->proxy.settled);
}

/* Applies the limits that the connection's own worker applies before it starts a request. */
static void co_fn wait_for_room(handoff *h)
{
    native_connection *c = &h->proxy;
    if (h->produced + c->deferred.n > UNREAD_BYTES) {
        send_report(h);
        h->produced = 0;
        h->awaits_reader = true;
        env_spawn(c->worker->env, await_reader, h);
    }
    while (h->awaits_reader || !native_has_room(c) || native_delays_writes(c))
        wait_for_an_end(h);
    while (tasks_burst_is_full(c->worker))
        tasks_wait_for_next_burst(c->worker);
    if (env_mono_us(c->worker->env) - h->reported_us > REPORT_US)
        send_report(h);
}

static void co_fn run_handoff(void *arg)
{
    handoff *h = arg;
    native_connection *c = &h->proxy;
    native_header header;
    unsigned i = 0;
    h->reported_us = env_mono_us(c->worker->env);
    for (bytes left = buf_view(&h->messages); native_read_header(left, &header, NULL) == 0;) {
        size_t size = NATIVE_HEADER + (size_t)header.length;
        wait_for_room(h);
        if (i++ % EXPECTED_ROWS_MAX == 0)
            native_look_ahead(c->worker, left);
        h->started++;
        c->queued_us = MAX(client_clock_us(&c->origin->base, c->worker->env) - h->arrived_us, 0);
        native_start_copy(c, &header, left.p + NATIVE_HEADER);
        left = bytes_from(left, size);
        native_pace(c, i);
    }
    buf_done(&h->messages);
    while (c->in_flight)
        wait_for_an_end(h);
    send_report(h);
    free(h);
}

/* ---- on the saturated worker ---- */

/* The size of the first message of the input, if it is all there and may be handed off; else 0. The
 * connection's reader deals with all others, also those that it refuses. */
static size_t size_to_hand_off(const native_connection *c, bytes in)
{
    native_header h;
    if (native_read_header(in, &h, NULL) < 0 || h.response || h.version != c->version ||
        !native_is_statement(h.opcode) ||
        h.length > c->worker->node->config->native_transport_max_frame_size_bytes)
        return 0;
    size_t size = NATIVE_HEADER + (size_t)h.length;
    return size <= in.n && size <= ACCOUNT_ALLOWANCE ? size : 0;
}

/* Moves at most `most` messages and HANDOFF_BYTES from the input. Errors are those of
 * native_unwrap. */
static int take_messages(native_connection *c, unsigned most, buf *to, unsigned *ret_n)
{
    int64_t r = 0;
    for (*ret_n = 0; *ret_n < most; ++*ret_n) {
        if (!native_input(c).n && (r = native_unwrap(c, 1)) != 0)
            break;
        bytes in = native_input(c);
        size_t size = size_to_hand_off(c, in);
        if (!size || to->n + size > HANDOFF_BYTES)
            break;
        buf_put(to, in.p, size);
        native_consume(c, size);
    }
    return r < 0 ? (int)r : 0;
}

static handoff *handoff_new(native_connection *c, worker *w)
{
    handoff *h = xzalloc(sizeof *h);
    native_connection *proxy = &h->proxy;
    proxy->worker = w;
    proxy->origin = c;
    proxy->base = (connection){.worker = w, .user = c->base.user, .account = c->base.account};
    proxy->base.resumed_us = c->base.resumed_us;
    proxy->version = c->version;
    proxy->greeted = proxy->ready = true;
    proxy->checked = c->checked;
    proxy->compression = c->compression;
    proxy->knows_rate_limit_error = c->knows_rate_limit_error;
    proxy->requests = c->requests;
    proxy->request_ns = c->request_ns;
    memcpy(proxy->client.keyspace, c->client.keyspace, sizeof c->client.keyspace);
    memcpy(proxy->peer, c->peer, sizeof c->peer);
    co_event_init(&proxy->settled);
    return h;
}

/* The limits on memory and on data in flight must have room for the largest handoff. */
static bool can_hand_off(native_connection *c)
{
    return c->worker->node->config->request_handoff && c->ready && c->requests >= c->stay_until &&
           size_to_hand_off(c, native_input(c)) && account_fits(c->base.account, HANDOFF_BYTES) &&
           native_fits_in_flight(c, HANDOFF_BYTES);
}

/* Enough requests to be worth a wake-up, and so many that half of the workers can take the whole
 * backlog. The last handoff also takes the remainder: a client replaces the requests of each report
 * together, so a small handoff would recur for good. */
static unsigned full_size(const native_connection *c)
{
    size_t waiting = handoff_waiting_bytes(c) / size_to_hand_off(c, native_input(c));
    size_t backlog = MIN(c->in_flight + waiting, REQUESTS_IN_FLIGHT_MAX);
    size_t share = MIN(2 * backlog / c->worker->env->workers, HANDOFF_MAX_NS / c->request_ns);
    size_t size = 1 + MAX(HANDOFF_NS / c->request_ns, share);
    return (unsigned)(waiting < 2 * size ? 2 * size : size);
}

int handoff_try(native_connection *c)
{
    if (!can_hand_off(c))
        return 0;
    unsigned full = full_size(c), room = REQUESTS_IN_FLIGHT_MAX - c->in_flight, n;
    env *idle = env_take_idle(c->worker->env);
    if (!idle) {
        c->stay_until = c->requests + full;
        return 0;
    }
    REACHED("requests are handed to another worker");
    handoff *h = handoff_new(c, &c->worker->node->workers[idle->worker]);
    int r = take_messages(c, full < room ? full : room, &h->messages, &n);
    h->arrived_us = client_clock_us(&c->base, c->worker->env) - native_queued_us(c);
    size_t request_bytes = h->messages.n - (size_t)n * NATIVE_HEADER;
    native_begin_requests(c, n, request_bytes);
    account_charge(c->base.account, request_bytes);
    tally_add(&c->worker->stats.handed_off, n);
    env_post(idle, run_handoff, h);
    return r < 0 ? r : (int)n;
}
