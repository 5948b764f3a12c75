#include "runtime/memory_line.h"

#include "base/must.h"
#include "runtime/sched.h"

enum { CEILING_RECHECK_US = 16000 };

static void retry_in_order(void *arg)
{
    sched *s = ((env *)arg)->sched;
    s->is_memory_retry_due = false;
    for (list *l = s->memory_line.next, *next; l != &s->memory_line; l = next) {
        memory_waiter *w = container_of(l, memory_waiter, link);
        next = l->next;
        if (w->retry(w))
            return;
    }
}

static void wake_worker(env *e)
{
    if (e->sched->memory_waiters && !atomic_exchange(&e->sched->is_memory_retry_due, true))
        env_post(e, retry_in_order, e);
}

void memory_line_wake(const env *e)
{
    for (unsigned i = 0; i < e->workers; i++)
        wake_worker(e->peers[i]);
}

static void wake_all(void *arg)
{
    memory_line_wake(arg);
}

/* Appends a waiter to this worker's queue of requests that wait for memory. It triggers a retry at
 * once, because the budget may have changed since the waiter's last try. */
void memory_line_join(env *e, memory_budget *b, memory_waiter *w)
{
    b->wake_arg = e;
    b->wake = wake_all;
    list_push(&e->sched->memory_line, &w->link);
    e->sched->memory_waiters++;
    wake_worker(e);
}

void memory_line_leave(env *e, memory_waiter *w)
{
    list_remove(&w->link);
    e->sched->memory_waiters--;
    wake_worker(e);
}

int64_t memory_line_recheck_us(env *e, const memory_budget *b)
{
    return b->ceiling ? env_mono_us(e) + CEILING_RECHECK_US : NO_DEADLINE;
}
