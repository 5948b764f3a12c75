/* pipeline.h: executes prepared writes with many requests in flight on one connection.
 *
 * A request is kept until its response arrives. It is retried after a transient error, and over a
 * new connection if the old one fails. One that meets a rate limit is repeated for as long as
 * others succeed. Memory does not grow with the number of requests.
 *
 * The node runs the requests in flight in any order. A write whose order matters carries its own
 * timestamp, or a pipeline_order.
 *
 *     while (pipeline_is_full(p))
 *         r = pipeline_poll(p, true, &e);
 *     pipeline_execute(p, &prepared, &params, &(pipeline_request){.idempotent = true});
 *     ...
 *     while (!pipeline_is_empty(p))
 *         r = pipeline_poll(p, true, &e);
 *
 * Owner:  pipeline_free(). Other calls on the client require an empty pipeline.
 * Thread: one.
 */
#pragma once
#include "tools/client/client.h"

typedef struct pipeline pipeline;

/* Whether per_partition_rate_limit has refused a request before any replica saw it. */
bool error_is_rate_limit(const err_info *e);

/* Hashes of what a request writes. Two requests conflict if they have the same `partition`, and
 * either the same `row` or different `statics`. A request is sent only after all earlier ones that
 * conflict with it have succeeded or failed for good. Others overtake it meanwhile. */
typedef struct pipeline_order {
    uint64_t partition; /* 0: it conflicts with no request */
    uint64_t row;
    uint64_t statics; /* the values that it assigns to columns of the whole partition */
} pipeline_order;

typedef struct pipeline_request {
    bool idempotent; /* otherwise it is never retried */
    /* For the failed() callback; the text is copied. */
    bytes source;
    uint64_t position;
    bool invalid; /* set for the callback: the node answered that the request is invalid */
    pipeline_order order;
} pipeline_request;

typedef struct pipeline_options {
    int64_t attempts_max; /* of one request */
    /* Connects the closed client and prepares the statements again. */
    int (*reconnect)(void *user, err_info *e);
    void (*failed)(void *user, const pipeline_request *request, unsigned attempts, const char *why);
    void *user;
} pipeline_options;

pipeline *pipeline_new(client *c, const pipeline_options *o);
/* Closes the connection if requests are still in flight. NULL is fine; returns NULL. */
pipeline *pipeline_free(pipeline *p);
bool pipeline_is_full(const pipeline *p);
bool pipeline_is_empty(const pipeline *p);
/* Requests that have succeeded or failed. */
uint64_t pipeline_completed(const pipeline *p);
/* Queues a request; pipeline_poll() sends it. The pipeline must not be full. */
void pipeline_execute(pipeline *p, const native_prepared *statement, const native_params *params,
                      const pipeline_request *request);
/* The same for a statement that is not prepared. */
void pipeline_query(pipeline *p, bytes text, const native_params *params,
                    const pipeline_request *request);
/* The same for any other request. Its body must not depend on the protocol version. */
void pipeline_send(pipeline *p, native_opcode opcode, bytes body, const pipeline_request *request);
/* Handles the responses that have arrived. With `wait`, it waits for at least one. An error means
 * that reconnecting failed, and with it every request in flight. */
int pipeline_poll(pipeline *p, bool wait, err_info *e);
