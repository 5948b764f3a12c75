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
    request rq; /* what every step of it takes; memory and error are these: */
    arena arena;
    err_info err;
    bytes message;      /* in the arena; the front end sets it */
    uint8_t header[16]; /* of the binary protocol; zeros: the message has none */
    int64_t began_us;   /* env_mono_us */
} task;

/* client: "ip:port"; outlives the task. */
task *task_new(connection *c, const char *client);
void task_free(task *t);
/* Frees pooled tasks. */
void tasks_done(worker *w);
