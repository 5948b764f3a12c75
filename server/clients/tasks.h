/* tasks.h: a request in flight: its own copy of the message, its arena, its connection.
 *
 * Pooled per worker, so that a request allocates nothing from the heap once warm. Front ends embed
 * nothing. The arena is charged to the request's account, which belongs to its connection's.
 *
 * Thread: the worker's.
 */
#pragma once
#include "server/core/node.h"

typedef struct task {
    list link; /* worker->tasks, or idle_tasks */
    worker *worker;
    connection *connection;
    request rq; /* the request context; it points to the arena and the error below */
    arena arena;
    err_info err;
    bytes message;      /* in the arena; the front end sets it */
    uint8_t header[16]; /* of the binary protocol; zeros: the message has none */
    int64_t began_us;   /* env_mono_us */
} task;

/* `client` is "ip:port", and must outlive the task. */
task *task_new(connection *c, const char *client);
void task_free(task *t);
/* Frees pooled tasks. */
void tasks_done(worker *w);

/* The memory that the running requests may hold outside the budget. A request that is still being
 * received does not count, or a client could hold up the others by never sending its end. */
static inline size_t tasks_allowance_bytes(const worker *w)
{
    return (w->stats.active - w->receiving) * ACCOUNT_ALLOWANCE;
}

/* Whether the worker runs so many requests that new ones must wait before they start, as when
 * thousands of connections send at once. No budget counts a request's stack, which even a request
 * in the read queue holds. Pipelines stop at half of this limit, so they alone never delay other
 * connections. */
static inline bool tasks_are_too_many(const worker *w)
{
    return tasks_allowance_bytes(w) > 2 * w->memory_share;
}
/* Whether a new request must call tasks_wait_for_start: there are too many, or others wait
 * already. */
static inline bool tasks_have_to_wait(const worker *w)
{
    return tasks_are_too_many(w) || w->next_start.held;
}
/* Waits, in arrival order, until the worker may start another request, but at most for the read
 * timeout. Returns the time waited, which the caller counts against that timeout. */
int64_t co_fn tasks_wait_for_start(worker *w);

/* ---- bursts ----
 * A request that waits for replicas keeps a stack and arenas, and thousands of them exceed the
 * CPU's caches. So a worker starts requests in bursts. When BURST_REQUESTS of them have suspended,
 * it sends their messages and takes the responses that have arrived before it starts more. It does
 * not wait for responses, so distant replicas still get as many requests as their latency calls
 * for. */
enum { BURST_REQUESTS = 64 };

static inline bool tasks_burst_is_full(const worker *w)
{
    return w->suspended >= BURST_REQUESTS;
}
/* Waiting connections resume in the order of their arrival. */
void co_fn tasks_wait_for_next_burst(worker *w);
