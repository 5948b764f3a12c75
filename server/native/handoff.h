/* handoff.h: a saturated worker hands requests of a connection to idle workers.
 *
 * The connection's worker still reads and writes the socket. It copies consecutive statements into
 * a handoff. Another worker runs them on a proxy, which is a native_connection with a copy of the
 * session and no stream, and reports the encoded answers. The few steps that need the connection
 * itself use handoff_call_origin.
 *
 * Waking a worker costs as much as dozens of simple requests. So nothing is handed off unless the
 * waiting requests take longer than that, by an estimate from the earlier ones.
 *
 * Bounds: requests count against the connection's limits and memory until they are reported. A
 * proxy starts no request while one of its large answers is unsent. After it has produced much
 * other output, it waits for the client to read.
 * Thread: the worker of the connection or proxy that is passed.
 */
#pragma once
#include "server/native/connection.h"

enum {
    HANDOFF_MIN_NS = 40000,   /* less work is not worth a wake-up */
    HANDOFF_NS = 200000,      /* the work in a full handoff */
    HANDOFF_MAX_NS = 2000000, /* a handoff may grow to this in a large backlog */
    /* Nothing is handed off if the connection has less work than this, waiting or running. */
    HANDOFF_BACKLOG_NS = 300000,
    /* The initial and lowest cost estimate for a request. It is so low that the first requests are
     * not handed off, and keep their order. */
    HANDOFF_FIRST_REQUEST_NS = 64
};

static inline size_t handoff_waiting_bytes(const native_connection *c)
{
    return native_input(c).n + (c->checked ? stream_input(c->stream).n : 0);
}

/* Whether the first message of the input, which has `size` bytes, begins a backlog. The others are
 * taken to be of the same size. */
static inline bool handoff_is_due(const native_connection *c, size_t size)
{
    size_t waiting = handoff_waiting_bytes(c);
    return waiting * c->request_ns >= HANDOFF_MIN_NS * size &&
           (waiting + c->in_flight * size) * c->request_ns >= HANDOFF_BACKLOG_NS * size &&
           (c->in_flight || waiting > size);
}
/* Hands the first messages of the input to an idle worker. Returns how many, which may be 0, or an
 * error that was answered and ends the connection. Does not suspend. */
int handoff_try(native_connection *c);

/* Runs fn on the worker of the client's connection, with that connection. */
typedef void co_fn origin_fn(native_connection *origin, void *arg);
void co_fn handoff_call_origin(native_connection *c, origin_fn *fn, void *arg);
