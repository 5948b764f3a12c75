/* schema_lock.c: the lock that one node grants so that schema changes run one at a time.
 *
 * It is a lease in memory. It prevents conflicts between nodes that can reach each other; where it
 * fails to, the merge of schemas resolves them.
 */
#include <stdio.h>

#include "coordinator/schema/schema_internal.h"

static void release(coordinator *c, schema_lock *l)
{
    l->holder[0] = 0;
    co_signal(c->home, &l->released);
}

static bool is_held(const coordinator *c, const schema_lock *l)
{
    return l->holder[0] && env_mono_us(c->home) < l->until_us;
}

/* First come, first served. */
static bool co_fn acquire(coordinator *c, const char *peer, uint64_t ticket, int64_t deadline)
{
    schema_lock *l = &c->schemas->lock;
    if (co_lock_until(c->home, &l->queue, deadline) < 0)
        return false;
    while (is_held(c, l) && env_mono_us(c->home) < deadline)
        co_wait(c->home, &l->released, l->until_us < deadline ? l->until_us : deadline);
    bool granted = !is_held(c, l);
    if (granted) {
        snprintf(l->holder, sizeof l->holder, "%s", peer);
        l->ticket = ticket;
        l->until_us = env_mono_us(c->home) + SCHEMA_LEASE_US;
    }
    co_unlock(c->home, &l->queue);
    return granted;
}

int co_fn schema_lock_serve(coordinator *c, request *rq, const char *peer, schema_lock_body b)
{
    enum { WAIT_MAX_US = 1000000 };
    schema_lock *l = &c->schemas->lock;
    /* A node runs one round at a time, so a new request means that its previous round has ended. */
    if (strcmp(l->holder, peer) == 0 && (b.acquire || b.ticket == l->ticket))
        release(c, l);
    if (!b.acquire)
        return 0;
    int64_t now = env_mono_us(c->home), half = (rq->deadline - now) / 2;
    return acquire(c, peer, b.ticket, now + (half < WAIT_MAX_US ? half : WAIT_MAX_US))
               ? 0
               : err_set(rq->err, ERR_OVERLOADED, "another node is changing the schema");
}
