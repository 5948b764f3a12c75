#include "coordinator/replicas/arbiter.h"

#include "base/alloc.h"

/* The arbiter's state. One worker owns it. */
typedef struct arbiter {
    co_mutex queue;
    co_event released;
    turn_body holder; /* the last one; its ticket is 0 after the release */
    int64_t until_us;
} arbiter;

arbiter *arbiters_new(void)
{
    arbiter *all = xzalloc(TURN_SLOTS * sizeof *all);
    for (unsigned i = 0; i < TURN_SLOTS; i++) {
        co_mutex_init(&all[i].queue);
        co_event_init(&all[i].released);
    }
    return all;
}

typedef struct turn_call {
    arbiter *arbiter;
    turn_body body;
    bool granted, shared;
} turn_call;

/* A proposer waits at most as long as its own lease would last. */
static void co_fn grant(void *arg)
{
    turn_call *x = arg;
    arbiter *a = x->arbiter;
    env *e = env_here();
    int64_t lease_us = x->body.lease_us < TURN_LEASE_MAX_US ? x->body.lease_us : TURN_LEASE_MAX_US;
    int64_t deadline = env_mono_us(e) + lease_us;
    if (co_lock_until(e, &a->queue, deadline) < 0)
        return;
    if (a->holder.ticket)
        co_wait(e, &a->released, a->until_us < deadline ? a->until_us : deadline);
    x->granted = !a->holder.ticket || env_mono_us(e) >= a->until_us;
    if (x->granted) {
        x->shared = a->holder.partition == x->body.partition && a->holder.node != x->body.node;
        a->holder = x->body;
        a->until_us = env_mono_us(e) + lease_us;
    }
    co_unlock(e, &a->queue);
}

static void release(void *arg)
{
    const turn_call *x = arg;
    if (x->arbiter->holder.ticket != x->body.ticket)
        return;
    x->arbiter->holder.ticket = 0;
    co_signal(env_here(), &x->arbiter->released);
}

int co_fn turn_handle(void *arg, request *rq, const message *q, buf *reply)
{
    const coordinator *c = arg;
    turn_call x = {0};
    int r = turn_body_decode(q->body, &x.body, rq->err);
    if (r < 0)
        return r;
    unsigned slot = x.body.partition % TURN_SLOTS;
    x.arbiter = &c->arbiters[slot];
    env_call(rq->env, rq->env->peers[slot % rq->env->workers], x.body.lease_us ? grant : release,
             &x);
    if (x.body.lease_us && !x.granted)
        return err_set(rq->err, ERR_OVERLOADED, "other coordinators hold the partition's turn");
    buf_u8(reply, x.shared);
    return 0;
}
