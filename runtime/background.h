/* background.h: the coroutines that a module runs beside requests, and how they end.
 *
 * A module embeds a background and starts its coroutines there. They wait with the functions below,
 * and return soon after the stop. Modules that stop together can share one.
 *
 *     while (background_wait_for(&m->tasks, &m->wanted, next_us))
 *         next_us = work(m);
 *
 * Owner:  the module. It calls background_stop before it frees what the coroutines use.
 * Thread: that of the env. Any thread may call background_is_stopping, or read `stopping`.
 */
#pragma once
#include "runtime/env.h"

typedef struct background {
    env *env;
    atomic_bool stopping;
    unsigned running;
    list sleepers;
    co_event idle;
} background;

void background_init(background *b, env *e);

/* Runs fn(arg) on a coroutine of its own, at once until it first suspends. It also does so after
 * the stop, so fn can release `arg`. */
void background_spawn(background *b, void co_fn (*fn)(void *arg), void *arg);
/* Runs fn(arg) on the caller's coroutine, such as one from env_post. The stop waits for it. */
void co_fn background_run(background *b, void co_fn (*fn)(void *arg), void *arg);
/* Spawns a loop that calls fn(arg) after each period, until the stop. A period of whole seconds is
 * rounded as in env_period_end. */
void background_every(background *b, int64_t period_us, void co_fn (*fn)(void *arg), void *arg);
/* The same with a period that varies: fn is first called after `first_us`, and returns the time
 * until its next call. */
void background_repeat(background *b, int64_t first_us, int64_t co_fn (*fn)(void *arg), void *arg);

/* Sleeps until the deadline. Returns false, without further delay, once the stop has begun. */
bool co_fn background_sleep(background *b, int64_t deadline);
bool co_fn background_sleep_us(background *b, int64_t us);
/* The same, but `wake` also ends the sleep. The stop signals that event. */
bool co_fn background_wait_for(background *b, co_event *wake, int64_t deadline);
/* Waits until the caller's condition may have changed, and returns true (see env_await_change).
 * Returns false if the deadline has already passed, or once `b` has begun to stop. */
bool co_fn background_await(background *b, int64_t deadline);

static inline bool background_is_stopping(const background *b)
{
    return b->stopping;
}

static inline bool background_is_running(const background *b)
{
    return b->running > 0;
}

/* Begins the stop and wakes the sleepers, but does not wait. May be repeated. */
void background_cancel(background *b);
/* Waits until no coroutine runs. */
void co_fn background_join(background *b);
/* The same, but no longer than until the deadline. */
void co_fn background_join_until(background *b, int64_t deadline);
/* background_cancel, then background_join. */
void co_fn background_stop(background *b);
/* Ends a stop, for a module that starts again. */
void background_resume(background *b);
