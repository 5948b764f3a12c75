/* tracing.h: decides which client requests are traced, and stores the traces.
 *
 * The coordinator of a traced request writes its row of system_traces.sessions. Every node that
 * takes part writes its own events to system_traces.events, so a replica that answers too late
 * appears as well. Rows expire after trace_type_query_ttl.
 *
 * The rows are written after the client has its answer, by requests that are not traced. New traces
 * are dropped while too many are waiting to be written.
 *
 * Thread: any worker; tracing_finish: worker 0.
 */
#pragma once
#include "runtime/trace.h"

struct node;

typedef struct tracing tracing;

tracing *tracing_new(struct node *n);
tracing *tracing_free(tracing *t);
/* For messaging, which traces the requests of other coordinators. */
tracer *tracing_tracer(tracing *t);

/* The probability that a request is traced although its client did not ask for it. */
double tracing_get_probability(const tracing *t);
void tracing_set_probability(tracing *t, double probability);
/* Returns true with that probability. */
bool tracing_draw(const tracing *t, env *e);

/* The request's columns in system_traces.sessions. The strings must live until tracing_end. */
typedef struct traced_request {
    const char *request;                          /* "Execute CQL3 query" */
    const char *query;                            /* its text, or NULL */
    const char *consistency, *serial_consistency; /* or NULL */
    int32_t page_size;                            /* if it is positive */
} traced_request;

/* Starts tracing the request. Generates a session ID if `session` is NULL. */
void tracing_begin(struct node *n, request *rq, const uuid *session);
/* Ends the trace of a request that has been answered, and writes it in the background. */
void tracing_end(struct node *n, request *rq, const traced_request *what);
/* Waits for the traces that are being written. The node must take no more requests. */
void co_fn tracing_finish(struct node *n);
