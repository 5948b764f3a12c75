/* throttle.h: holds a client's request to a rate. Both protocols use it.
 *
 * A request takes its token when it is known to read or write user tables, and before its timeout
 * begins. So no rate applies to logins, heartbeats, system tables or statements on the schema.
 *
 * Thread: the request's worker.
 */
#pragma once
#include "runtime/token_bucket.h"
#include "server/core/workers.h"

typedef struct throttle {
    connection *runs_on;      /* the client's connection, or its proxy (native/handoff.h) */
    const connection *client; /* the client's connection */
    token_bucket *bucket;     /* it must outlive the call */
    const char *name;         /* of the limit in messages, such as "global limit" */
    bool refuses;             /* the client prefers an error to a pause */
} throttle;

/* Takes a token, and pauses until it may be used. It needs rq->work, whose limit gets the pause.
 * After a pause, *ret_warning is a warning for the client; ret_warning may be NULL.
 * ERR_OVERLOADED: there is no token, and the client refuses to wait or its connection is closing.
 */
int co_fn throttle_request(const throttle *t, request *rq, const char **ret_warning);

/* Shortens a request's wait for its start to the time since the last pause on its connection. The
 * earlier part was caused by a rate, and does not count against a timeout. */
static inline void throttle_excuse_wait(const connection *c, request_limit *limit)
{
    const int64_t since_us = env_mono_us(c->worker->env) - c->resumed_us;
    if (c->resumed_us && since_us < limit->queued_us)
        limit->queued_us = since_us > 0 ? since_us : 0;
}
