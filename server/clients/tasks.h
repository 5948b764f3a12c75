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
