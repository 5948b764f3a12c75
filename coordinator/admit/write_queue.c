#include "coordinator/admit/write_queue.h"

#include <sys/param.h>

#include "base/alloc.h"
#include "base/must.h"
#include "coordinator/request/flow.h"
#include "runtime/rare_path.h"
#include "runtime/trace.h"

enum {
    WINDOW_MIN_BYTES = 1 << 20,
    WINDOW_MAX_BYTES = 64 << 20,
    SLOW_PART = 8, /* of the write timeout: a write that takes longer has had too much company */
    USUAL_SAMPLES = 8, /* the length of the moving average */
    STUCK_FACTOR = 8,  /* times the usual duration */
    USUAL_MIN_US = 2500,
    FIRST_USUAL_US = 25000,
    WAIT_MAX_TIMEOUTS = 4,
};

struct write_queue {
    list waiting, running; /* of write_ticket, the oldest first */
    size_t window_bytes, running_bytes;
    int64_t usual_us; /* how long recent writes have taken, if they have succeeded */
} __attribute__((aligned(64)));

write_queue *write_queues_new(const env *home)
{
    const size_t n = (size_t)home->workers * FLOWS;
    write_queue *all = xzalloc_apart(n * sizeof *all);
    for (write_queue *q = all; q < all + n; q++) {
        list_init(&q->waiting);
        list_init(&q->running);
        q->window_bytes = WINDOW_MIN_BYTES;
        q->usual_us = FIRST_USUAL_US;
    }
    return all;
}

static write_ticket *first_of(const list *l)
{
    return list_empty(l) ? NULL : container_of(l->next, write_ticket, link);
}

static void admit(write_queue *q, env *e, write_ticket *t)
{
    list_remove(&t->link);
    list_push(&q->running, &t->link);
    q->running_bytes += t->bytes;
    t->began_us = env_mono_us(e);
    t->is_admitted = true;
    co_signal(e, &t->changed);
}

static void stop_counting(write_queue *q, write_ticket *t)
{
    list_remove(&t->link);
    q->running_bytes -= t->bytes;
}

/* When the oldest running write stops counting. */
static int64_t stuck_at_us(const write_queue *q)
{
    const write_ticket *oldest = first_of(&q->running);
    return oldest ? oldest->began_us + STUCK_FACTOR * MAX(q->usual_us, USUAL_MIN_US) : NO_DEADLINE;
}

static void admit_waiters(write_queue *q, env *e)
{
    while (env_mono_us(e) >= stuck_at_us(q))
        stop_counting(q, first_of(&q->running));
    while (first_of(&q->waiting) && q->running_bytes < q->window_bytes)
        admit(q, e, first_of(&q->waiting));
}

/* The first waiter watches for stuck writes. It has to look again after each change. */
static void wake_first_waiter(const write_queue *q, env *e)
{
    if (first_of(&q->waiting))
        co_signal(e, &first_of(&q->waiting)->changed);
}

static void co_fn await_admission(write_queue *q, const request *rq, write_ticket *t,
                                  int64_t until_us)
{
    env *e = rq->env;
    const int64_t mark_us = request_begin_wait(rq);
    REACHED("a large write waits for admission");
    TRACE(rq, "Waiting for the admission of a large write");
    while (!t->is_admitted && env_mono_us(e) < until_us) {
        const bool is_first = first_of(&q->waiting) == t;
        co_wait(e, &t->changed, is_first ? MIN(until_us, stuck_at_us(q)) : until_us);
        admit_waiters(q, e);
    }
    if (!t->is_admitted)
        admit(q, e, t);
    wake_first_waiter(q, e);
    request_end_wait(rq, mark_us);
}

void co_fn write_queue_enter(coordinator *c, const request *rq, const write_request *w, size_t size,
                             write_ticket *t)
{
    const unsigned flow = flow_of(&w->mutations[0]->table, w->cl, false);
    write_queue *q = &c->write_queues[rq->env->worker * FLOWS + flow];
    *t = (write_ticket){.queue = q, .bytes = size};
    co_event_init(&t->changed);
    list_push(&q->waiting, &t->link);
    admit_waiters(q, rq->env);
    if (!t->is_admitted)
        await_admission(q, rq, t,
                        coordinator_deadline(rq, WAIT_MAX_TIMEOUTS * c->timeouts.write_us));
}

/* After a write that has succeeded. In one round of writes the window can halve or grow by half. */
static void adapt_window(write_queue *q, size_t size, int64_t took_us, int64_t timeout_us)
{
    q->usual_us = (q->usual_us * (USUAL_SAMPLES - 1) + took_us) / USUAL_SAMPLES;
    if (took_us > timeout_us / SLOW_PART)
        q->window_bytes -= MIN(size / 2, q->window_bytes - WINDOW_MIN_BYTES);
    else if (!list_empty(&q->waiting))
        q->window_bytes = MIN(q->window_bytes + size / 2, WINDOW_MAX_BYTES);
}

void write_queue_leave(coordinator *c, const request *rq, write_ticket *t, int result)
{
    write_queue *q = t->queue;
    if (result == 0)
        adapt_window(q, t->bytes, env_mono_us(rq->env) - t->began_us, c->timeouts.write_us);
    if (!list_empty(&t->link))
        stop_counting(q, t);
    admit_waiters(q, rq->env);
    wake_first_waiter(q, rq->env);
}
