#include "runtime/background.h"

#include "base/must.h"

/* Lives on the spawner's stack, so the coroutine copies it before it first suspends. */
typedef struct task {
    background *owner;
    void co_fn (*fn)(void *arg);
    void *arg;
    int64_t period_us;
    int64_t co_fn (*step)(void *arg); /* instead of fn: it returns the next period */
} task;

typedef struct sleeper {
    list link;
    co_event *wake;
} sleeper;

void background_init(background *b, env *e)
{
    *b = (background){.env = e};
    list_init(&b->sleepers);
    co_event_init(&b->idle);
}

void co_fn background_run(background *b, void co_fn (*fn)(void *arg), void *arg)
{
    must(env_here() == b->env);
    b->running++;
    fn(arg);
    must(b->running > 0);
    if (--b->running == 0)
        co_signal(b->env, &b->idle);
}

static void co_fn run_task(void *arg)
{
    const task *t = arg;
    background_run(t->owner, t->fn, t->arg);
}

void background_spawn(background *b, void co_fn (*fn)(void *arg), void *arg)
{
    env_spawn(b->env, run_task, &(task){b, fn, arg, 0});
}

static void co_fn repeat(void *arg)
{
    task t = *(task *)arg;
    while (background_sleep(t.owner, env_period_end(t.owner->env, t.period_us)))
        if (t.step)
            t.period_us = t.step(t.arg);
        else
            t.fn(t.arg);
}

void background_every(background *b, int64_t period_us, void co_fn (*fn)(void *arg), void *arg)
{
    must(period_us > 0);
    background_spawn(b, repeat, &(task){b, fn, arg, period_us});
}

void background_repeat(background *b, int64_t first_us, int64_t co_fn (*fn)(void *arg), void *arg)
{
    background_spawn(b, repeat, &(task){b, NULL, arg, first_us, fn});
}

bool co_fn background_wait_for(background *b, co_event *wake, int64_t deadline)
{
    if (b->stopping)
        return false;
    sleeper s = {.wake = wake};
    list_push(&b->sleepers, &s.link);
    co_wait(b->env, wake, deadline);
    list_remove(&s.link);
    return !b->stopping;
}

bool co_fn background_sleep(background *b, int64_t deadline)
{
    co_event stop;
    co_event_init(&stop);
    return background_wait_for(b, &stop, deadline);
}

bool co_fn background_sleep_us(background *b, int64_t us)
{
    return background_sleep(b, env_mono_us(b->env) + us);
}

bool co_fn background_await(background *b, int64_t deadline)
{
    return !b->stopping && env_await_change(b->env, deadline) && !b->stopping;
}

void background_cancel(background *b)
{
    b->stopping = true;
    env_signal_change(b->env);
    for (list *l = b->sleepers.next; l != &b->sleepers; l = l->next)
        co_signal(b->env, container_of(l, sleeper, link)->wake);
}

void co_fn background_join_until(background *b, int64_t deadline)
{
    while (b->running > 0 && co_wait(b->env, &b->idle, deadline) == 0)
        ;
}

void co_fn background_join(background *b)
{
    background_join_until(b, NO_DEADLINE);
}

void co_fn background_stop(background *b)
{
    background_cancel(b);
    background_join(b);
}

void background_resume(background *b)
{
    b->stopping = false;
}
