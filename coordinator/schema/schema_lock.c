/* schema_lock.c: the lock that one node grants so that schema changes run one at a time.
 *
 * It is a lease in memory. It prevents conflicts between nodes that can reach each other; where it
 * fails to, the merge of schemas resolves them.
 */
#include "coordinator/cluster/leases.h"
#include "coordinator/schema/schema_internal.h"

static bool is_free(coordinator *c)
{
    return leases_check(c, c->home, OPERATION_SCHEMA_CHANGE, 0, NULL) == 0;
}

/* First come, first served. */
static bool co_fn acquire(coordinator *c, const char *peer, uint64_t ticket, int64_t deadline)
{
    schema_lock *l = &c->schemas->lock;
    if (co_lock_until(c->home, &l->queue, deadline) < 0)
        return false;
    while (!is_free(c) && env_mono_us(c->home) < deadline)
        co_wait(c->home, &l->released, deadline);
    lease mine = lease_make(c, c->home, OPERATION_SCHEMA_CHANGE, ticket, peer);
    mine.until_us = env_mono_us(c->home) + SCHEMA_LEASE_US;
    bool granted = is_free(c);
    if (granted)
        leases_put(c, c->home, &mine);
    co_unlock(c->home, &l->queue);
    return granted;
}

static bool is_lock_of(const lease *l, void *peer)
{
    return l->kind == OPERATION_SCHEMA_CHANGE && strcmp(l->leader, peer) == 0;
}

int co_fn schema_lock_serve(coordinator *c, request *rq, const char *peer, schema_lock_body b)
{
    enum { WAIT_MAX_US = 1000000 };
    lease held;
    /* A node runs one round at a time, so a new request means that its previous round has ended. */
    if (leases_find(c, c->home, is_lock_of, (void *)peer, &held) &&
        (b.acquire || b.ticket == held.id)) {
        leases_drop(c, c->home, held.id);
        co_signal(c->home, &c->schemas->lock.released);
    }
    if (!b.acquire)
        return 0;
    int64_t now = env_mono_us(c->home), half = (rq->deadline - now) / 2;
    return acquire(c, peer, b.ticket, now + (half < WAIT_MAX_US ? half : WAIT_MAX_US))
               ? 0
               : err_set(rq->err, ERR_OVERLOADED, "another node is changing the schema");
}
