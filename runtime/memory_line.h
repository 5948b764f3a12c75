/* memory_line.h: a worker's queue of the waiters for a memory budget, in order of arrival.
 *
 * Whenever a budget with waiters changes, on any thread, each worker lets its waiters try again.
 * Only the size of the process gives no signal, so waiters below a ceiling also need a timer.
 *
 * Owner:  the waiter embeds its entry. Thread: the waiter's worker.
 */
#pragma once
#include "base/memory_budget.h"
#include "runtime/env.h"

typedef struct memory_waiter {
    list link;
    /* Lets the waiter try again. Returns true if its coroutine is about to take memory; the waiters
     * behind it then try later. It must not suspend, and may remove only its own entry. */
    bool (*retry)(struct memory_waiter *w);
    /* See memory_waiter_excuse. excused_since_us is 0 unless the wait is excused now. */
    int64_t excused_us, excused_since_us;
} memory_waiter;

/* Appends a waiter to this worker's queue of requests that wait for memory. The budget wakes the
 * queue only while it counts a waiter (account_count_waiter). */
void memory_line_join(env *e, memory_budget *b, memory_waiter *w);
void memory_line_leave(env *e, memory_waiter *w);
/* Lets the waiters of all workers try again. Call it when a limit other than a memory budget has
 * changed. */
void memory_line_wake(const env *e);
/* Returns the time at which a waiter must try again even without a signal. */
int64_t memory_line_recheck_us(env *e, const memory_budget *b);

/* Sets whether the wait is excused from now on, that is, does not count against its timeout
 * (request_excuse_wait). Returns the total time excused so far. */
static inline int64_t memory_waiter_excuse(env *e, memory_waiter *w, bool is_excused)
{
    if (w->excused_since_us)
        w->excused_us += env_mono_us(e) - w->excused_since_us;
    w->excused_since_us = is_excused ? env_mono_us(e) : 0;
    return w->excused_us;
}
