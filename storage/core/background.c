/* background.c: see background.h. */
#include "storage/core/parts.h"

void background_init(background *b)
{
    co_event_init(&b->stop);
    co_event_init(&b->idle);
}

typedef struct task {
    storage *storage;
    void (*fn)(void *arg);
    void *arg;
} task;

void background_run(storage *s, void (*fn)(void *arg), void *arg)
{
    must_be_home(s);
    s->tasks.running++;
    fn(arg);
    must(s->tasks.running > 0);
    if (--s->tasks.running == 0)
        co_signal(s->env, &s->tasks.idle);
}

static void run_task(void *arg)
{
    task t = *(task *)arg; /* the spawner's stack is gone when we first suspend */
    background_run(t.storage, t.fn, t.arg);
}

void background_spawn(storage *s, void (*fn)(void *arg), void *arg)
{
    must_be(s, STORAGE_MAGIC);
    env_spawn(s->env, run_task, &(task){s, fn, arg});
}

bool background_is_closing(const storage *s)
{
    return s->tasks.closing;
}

void background_sleep(storage *s, int64_t deadline)
{
    if (!s->tasks.closing)
        co_wait(s->env, &s->tasks.stop, deadline);
}

void background_close(storage *s)
{
    must_be(s, STORAGE_MAGIC);
    s->tasks.closing = true;
    co_signal(s->env, &s->tasks.stop);
}

static void nothing(void *arg)
{
    (void)arg;
}

void background_wait(storage *s)
{
    for (unsigned i = 0; i < s->env->workers; i++) /* what they posted before comes before this */
        env_call(s->env, s->env->peers[i], nothing, NULL);
    env_yield(s->env);
    while (s->tasks.running > 0)
        co_wait(s->env, &s->tasks.idle, NO_DEADLINE);
}
