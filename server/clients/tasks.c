#include "server/clients/tasks.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"
#include "coordinator/stream/stream.h"
#include "coordinator/timeouts.h"

enum { IDLE_MAX = 3 * BURST_REQUESTS, ARENA_BYTES = 4 << 10 };
/* What a pooled task keeps counts against the allowance of its next request. */
enum { KEPT_MAX_BYTES = ACCOUNT_ALLOWANCE / 3 };

task *task_new(connection *c, const char *client)
{
    worker *w = c->worker;
    list *l = list_pop(&w->idle_tasks);
    task *t = l ? container_of(l, task, link) : NULL;
    if (t) {
        w->n_idle_tasks--;
    } else {
        t = xzalloc(sizeof *t);
        arena_init(&t->arena, ARENA_BYTES);
        arena_open_account(&t->arena, &w->node->client_memory);
        t->worker = w;
    }
    t->connection = c;
    t->arena.account->connection = c->account;
    atomic_store_explicit(&t->arena.account->extensions, 0, memory_order_relaxed);
    atomic_store_explicit(&t->arena.account->excused_us, 0, memory_order_relaxed);
    t->arena.account->for_others = 0;
    t->arena.account->share.level = 0;
    t->rq = (request){w->env, &t->arena, &t->err, NO_DEADLINE, client, .account = t->arena.account};
    t->message = BYTES_NULL;
    memset(t->header, 0, sizeof t->header);
    t->began_us = env_mono_us(w->env);
    list_push(&w->tasks, &t->link);
    tally_add(&w->stats.active, 1);
    streams_note_request(w->node->coordinator);
    return t;
}

static void task_destroy(task *t)
{
    arena_done(&t->arena);
    free(t);
}

/* A pooled task holds nothing of the shared budget, and has its account to itself: replicas that
 * answer late keep the old one. */
static void renew_account(task *t)
{
    memory_account *old = t->arena.account;
    account_leave(old);
    if (t->arena.used > KEPT_MAX_BYTES) {
        arena_done(&t->arena);
    } else if (old->refs == 1) {
        account_release(old, old->held - t->arena.used);
        return;
    }
    arena_open_account(&t->arena, &t->worker->node->client_memory);
}

void task_free(task *t)
{
    worker *w = t->worker;
    memory_account *account = t->arena.account;
    must(t->rq.arena == &t->arena && t->rq.err == &t->err);
    account_enter(NULL);
    tally_add(&w->stats.active, -1);
    if (__builtin_expect(w->next_start.held, 0) && !tasks_are_too_many(w))
        co_signal(w->env, &w->has_room);
    list_remove(&t->link);
    arena_reset(&t->arena);
    if (account->held != t->arena.used || account->shared || account->has_reserve ||
        account->refs > 1 || t->arena.used > KEPT_MAX_BYTES)
        renew_account(t);
    if (w->n_idle_tasks >= IDLE_MAX) {
        task_destroy(t);
        return;
    }
    if (t->err.code)
        t->err = (err_info){0};
    list_push(w->idle_tasks.next, &t->link); /* first: its memory is warm */
    w->n_idle_tasks++;
}

void tasks_done(worker *w)
{
    list *l;
    while ((l = list_pop(&w->idle_tasks)))
        task_destroy(container_of(l, task, link));
    w->n_idle_tasks = 0;
}

/* Waits until the worker may start another request, and returns the time waited. The first waiter
 * goes on after a short time, in case the running requests are stalled. */
int64_t co_fn tasks_wait_for_start(worker *w)
{
    enum { PATIENCE_US = 5000 };
    const int64_t began_us = env_mono_us(w->env);
    const int64_t deadline = began_us + coordinator_timeout_us(w->node->coordinator, "read");
    if (co_lock_until(w->env, &w->next_start, deadline) == 0) {
        if (tasks_are_too_many(w))
            co_wait(w->env, &w->has_room, env_mono_us(w->env) + PATIENCE_US);
        co_unlock(w->env, &w->next_start);
    }
    return env_mono_us(w->env) - began_us;
}

void co_fn tasks_wait_for_next_burst(worker *w)
{
    co_lock(w->env, &w->next_burst);
    if (tasks_burst_is_full(w)) {
        env_yield(w->env);
        w->suspended = 0;
    }
    co_unlock(w->env, &w->next_burst);
}
