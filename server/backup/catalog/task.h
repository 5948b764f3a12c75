/* task.h: what a piece of backup work needs, and its way to the threads that may block.
 *
 * Owner:  embeds. Thread: worker 0, or one pool thread while worker 0 waits for it.
 * Errors: functions that take a task leave their message in task.err.
 */
#pragma once
#include "server/backup/destination/directory.h"
#include "server/operations/member.h"

typedef struct backup_task {
    node *node;
    effort *effort;           /* in bytes; shared with its lanes */
    destination *destination; /* open while a task_fn runs */
    ring *ring;               /* the node's ring and cluster id, while a task_fn runs */
    uuid cluster;
    bool keeps_keys; /* the writer has checked them, so the key file is not read again */
    arena arena;
    err_info err;
} backup_task;

void task_init(backup_task *t, node *n, effort *e);
void task_done(backup_task *t);
#define TASK_REQUEST(t) REQUEST((t)->node->home, &(t)->arena, &(t)->err)

/* Runs a blocking function on a pool thread. */
typedef int task_fn(backup_task *t, void *arg);
int co_fn task_run(backup_task *t, task_fn *fn, void *arg);
/* Runs a blocking function on a pool thread, for work on local files. Unlike task_run, it neither
 * opens the destination nor queues behind its transfers. */
int co_fn task_run_locally(backup_task *t, task_fn *fn, void *arg);
/* Like task_run, but calls fn for each i below n, a few at a time, until the first error. Each call
 * gets a lane: a separate task whose arena is reset after the call. */
typedef int task_item_fn(backup_task *lane, void *arg, size_t i);
int co_fn task_each(backup_task *t, size_t n, task_item_fn *fn, void *arg);
/* Calls fn for each i below n, a few at a time, until the first error. Unlike in task_each, the
 * function suspends instead of blocking, and runs on worker 0. */
int co_fn task_each_co(backup_task *t, size_t n, task_item_fn *fn, void *arg);

/* ERR_CANCELLED if the task is to stop. */
int task_check_stop(backup_task *t);
/* ERR_PROTOCOL if the arguments of a step could not be read. */
int step_check_args(backup_task *t, const reader *args);
/* Counts transferred bytes, and lets the workers have the core. On a pool thread. */
void task_count(backup_task *t, uint64_t bytes);

static inline int64_t node_now_ms(const node *n)
{
    return env_now_us(n->home) / 1000;
}

static inline int64_t task_now_ms(const backup_task *t)
{
    return node_now_ms(t->node);
}

/* Clocks that differ by more than this are not merely imprecise. */
enum { CLOCK_FAULT_MS = 600000 };
/* A stored time, or 0 if it is so far in the future that a clock was or is wrong. */
static inline int64_t time_if_past(const node *n, int64_t ms)
{
    return ms - CLOCK_FAULT_MS > node_now_ms(n) ? 0 : ms;
}

/* Format a size or a time for messages: "1.5 GiB", "2026-03-31T11:55:00.000Z". */
const char *task_size_text(backup_task *t, uint64_t bytes);
const char *time_text(int64_t ms, arena *a);
