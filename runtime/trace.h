/* trace.h: the events that a traced request records on this node.
 *
 * Hardly any request is traced: request.trace is NULL then, and an event costs one test of that
 * pointer. Events are few and mark the main steps (a statement is parsed, replicas are chosen, a
 * message leaves or arrives, rows are read or written), in the words that Cassandra's operators
 * know.
 *
 * Events are kept in memory until the request has ended on this node, and then passed to the
 * tracer, which stores them. Work that outlives the client's answer (requests to replicas) holds a
 * reference, and its events are passed on later. The size of one trace is bounded.
 *
 * Owner:  reference-counted. Thread: any.
 */
#pragma once
#include "base/uuid.h"
#include "runtime/request.h"

typedef struct trace_event {
    int64_t at_us;      /* since 1970; unique within a trace */
    int64_t elapsed_us; /* since this node started the request */
    unsigned worker;
    const char *activity;
} trace_event;

typedef struct trace_events {
    uuid session;
    int64_t began_us; /* when this node started the request, since 1970 */
    uint32_t n;
    trace_event *p;
    arena memory; /* holds the events */
} trace_events;

/* The interface that stores trace events. */
typedef struct tracer {
    /* Takes ownership of the events. It is called on a coroutine, and must not suspend. */
    void (*record)(struct tracer *t, trace_events *events);
} tracer;

typedef struct trace trace;

trace *trace_new(tracer *to, env *e, uuid session);
trace *trace_ref(trace *t); /* NULL is fine, here and below */
/* Dropping the last reference passes the events that were not taken to the tracer. Returns NULL. */
trace *trace_unref(trace *t);
const uuid *trace_session(const trace *t); /* lives as long as the trace */
int64_t trace_elapsed_us(const trace *t, env *e);
/* Takes the events that were recorded since the last call. The caller frees their memory. */
void trace_take(trace *t, trace_events *ret);

/* TRACE(rq, "Read %u rows", n): nothing is evaluated when rq is not traced. */
#define TRACE(rq, ...)                                                                             \
    do {                                                                                           \
        if (__builtin_expect((rq)->trace != NULL, 0))                                              \
            trace_tell((rq)->trace, (rq)->env, __VA_ARGS__);                                       \
    } while (0)
void trace_tell(trace *t, env *e, const char *format, ...)
    __attribute__((cold, format(printf, 3, 4)));
