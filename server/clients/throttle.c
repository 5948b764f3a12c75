#include "server/clients/throttle.h"

#include "cql/auth/levels.h"
#include "runtime/memory_line.h"
#include "server/core/node.h"

/* A request that sleeps until its token is due. It joins the worker's memory line only to be woken
 * when the bucket is reset or its connection closes. */
typedef struct token_waiter {
    memory_waiter waiter;
    const throttle *throttle;
    unsigned resets; /* the bucket's count of resets before the reservation */
    co_event interrupted;
} token_waiter;

/* Whether the bucket was reset or the connection is closing, so that the waiter need not sleep
 * on. */
static bool is_interrupted(const token_waiter *x)
{
    return x->throttle->bucket->resets != x->resets || x->throttle->client->closing;
}

/* Wakes a request that a rate limit has paused if its token bucket was reset or its connection is
 * closing. It is a callback of the memory budget's wait queue. Returns false, because the waiter
 * takes no memory and need not delay the waiters behind it. */
static bool wake_if_interrupted(memory_waiter *w)
{
    token_waiter *x = container_of(w, token_waiter, waiter);
    if (is_interrupted(x))
        co_signal(x->throttle->runs_on->worker->env, &x->interrupted);
    return false;
}

/* Reserves a token and sleeps until its time, or until the bucket is reset. Returns false if the
 * connection closes first. */
static bool co_fn await_token(const throttle *t)
{
    env *e = t->runs_on->worker->env;
    token_waiter x = {
        .waiter = {.retry = wake_if_interrupted}, .throttle = t, .resets = t->bucket->resets};
    if (t->client->closing)
        return false;
    co_event_init(&x.interrupted);
    memory_line_join(e, t->runs_on->account->budget, &x.waiter);
    const int64_t due_us = token_bucket_reserve(t->bucket, env_mono_us(e));
    const bool is_due = due_us <= env_mono_us(e) || co_wait(e, &x.interrupted, due_us) < 0;
    memory_line_leave(e, &x.waiter);
    return is_due || !t->client->closing;
}

/* Waits for a token, and accounts for the pause. Meanwhile the request counts like one that is
 * still being received, so that paused requests do not keep others from starting. */
static bool co_fn pause_request(const throttle *t, request *rq)
{
    connection *c = t->runs_on;
    const role_level *level = rq->user ? user_level(rq) : NULL;
    const share_class class = level ? level->class : SHARE_CLASS_DEFAULT;
    const int64_t began_us = env_mono_us(rq->env);
    t->bucket->delayed++;
    c->paused++;
    c->worker->receiving++;
    const bool has_token = await_token(t);
    c->worker->receiving--;
    c->paused--;
    c->resumed_us = env_mono_us(rq->env);
    t->bucket->delayed_us += (uint64_t)(c->resumed_us - began_us);
    shares_count_pause(c->worker->node->coordinator, rq->env, class, c->resumed_us - began_us);
    rq->work->limit.paused_us += c->resumed_us - began_us;
    rq->work->limit.queued_us = 0;
    return has_token;
}

int co_fn throttle_request(const throttle *t, request *rq, const char **ret_warning)
{
    const request_limit *limit = &rq->work->limit;
    const long long per_second = token_bucket_rate(t->bucket);
    if (token_bucket_try(t->bucket, env_mono_us(rq->env)))
        return 0;
    if (!t->refuses && limit->has_left && limit->has_left(limit->connection))
        return err_set(rq->err, ERR_OVERLOADED, "The client left before the request could start");
    if (t->refuses || !pause_request(t, rq)) {
        t->bucket->refused++;
        return err_set(rq->err, ERR_OVERLOADED,
                       "Request breached %s of %lld requests/second. Server is currently in an "
                       "overloaded state and cannot accept more requests.",
                       t->name, per_second);
    }
    if (ret_warning)
        *ret_warning = arena_printf(
            rq->arena, "Request breached %s of %lld requests/second and triggered backpressure.",
            t->name, per_second);
    return 0;
}
