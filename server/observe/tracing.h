/* tracing.h: which requests of clients are traced, and where what they tell is kept.
 *
 * The node that coordinates a traced request writes its row of system_traces.sessions; every node
 * that has a part in it writes what it told itself to system_traces.events. So a replica that is
 * slow, or answers too late, is heard as well. Rows live for trace_type_query_ttl.
 *
 * They are written after the client has its answer, by requests that are not traced themselves.
 * When too many wait to be written, what comes is dropped.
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

/* What system_traces.sessions says of it; kept by the caller until tracing_end. */
typedef struct traced_request {
    const char *request;                          /* "Execute CQL3 query" */
    const char *query;                            /* its text, or NULL */
    const char *consistency, *serial_consistency; /* or NULL */
    int32_t page_size;                            /* if it is positive */
} traced_request;

/* From now on the request tells what it does. NULL: a session of its own. */
void tracing_begin(struct node *n, request *rq, const uuid *session);
/* It has been answered. */
void tracing_end(struct node *n, request *rq, const traced_request *what);
/* The node takes no more requests: waits for what is being written. */
void co_fn tracing_finish(struct node *n);
