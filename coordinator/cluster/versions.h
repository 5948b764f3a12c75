/* versions.h: the versions of the schema and of the ring that each worker uses.
 *
 * A version is immutable and reference counted. Publishing one gives each worker its own alias, on
 * its own thread, so a request reads both without a lock and shares no cache line for reference
 * counts.
 *
 * Thread: any worker, with its own env.
 */
#pragma once
#include "coordinator/internal.h"

typedef struct worker_versions {
    schema *schema;
    ring *ring;
    bool ring_known; /* the ring comes from gossip; before that it has only this node */
    proximity proximity;
} __attribute__((aligned(64))) worker_versions;

/* Defined here only for the inline accessors. */
typedef struct versions {
    pthread_mutex_t lock; /* guards the next two */
    schema *newest;
    list watches;
    worker_versions workers[];
} versions;

/* Workers start with the system schema and o->ring. */
versions *versions_new(env *home, const coordinator_options *o);
versions *versions_free(versions *v, env *home); /* returns NULL */
/* Takes over the reference, and waits until every worker has the schema. */
void co_fn versions_publish_schema(coordinator *c, env *e, schema *s);

/* These two are borrowed until the caller suspends; coordinator_schema and coordinator_ring return
 * references. */
static inline schema *current_schema(const coordinator *c, const env *e)
{
    return c->versions->workers[e->worker].schema;
}

static inline ring *current_ring(const coordinator *c, const env *e)
{
    return c->versions->workers[e->worker].ring;
}

/* Part of current_keyspace. */
const keyspace *versions_update_keyspace(const schema *now, const keyspace *ks, arena *a);
/* Returns the version of ks to use with the current ring. A request can outlast a change of
 * replication, and later rings no longer describe that change. The result may be a copy in the
 * request's arena. */
static inline const keyspace *current_keyspace(const coordinator *c, request *rq,
                                               const keyspace *ks)
{
    const schema *s = current_schema(c, rq->env);
    bool is_current = ks->ordinal < s->n_keyspaces && s->keyspaces[ks->ordinal] == ks;
    return is_current ? ks : versions_update_keyspace(s, ks, rq->arena);
}

/* Whether a ring change has taken a step since `epoch`. Replies to a request that was planned
 * before the step prove nothing: replicas refuse a node that has missed a step only until it
 * announces the new epoch, and its old requests may arrive after that. So check this after the
 * replies. */
static inline bool ring_changed_since(const coordinator *c, const env *e, uint64_t epoch)
{
    return current_ring(c, e)->change.epoch != epoch;
}

/* Whether no ring change was under way in `planned`, and none has begun since. */
static inline bool ring_is_steady_since(const coordinator *c, const env *e, const ring *planned)
{
    return !planned->other && !ring_changed_since(c, e, planned->change.epoch);
}

/* False from the start of the node until gossip has reported its peers. */
static inline bool current_ring_is_known(const coordinator *c, const env *e)
{
    return !c->messaging || c->versions->workers[e->worker].ring_known;
}

/* The latency scores of the current ring's endpoints. */
static inline proximity *current_proximity(const coordinator *c, const env *e)
{
    return &c->versions->workers[e->worker].proximity;
}

/* Whether the replica lags or refuses writes (placement/proximity.h). */
static inline bool replica_is_impaired(const coordinator *c, env *e, const ring *r,
                                       uint16_t endpoint)
{
    return proximity_lag_us(current_proximity(c, e), r, endpoint, env_mono_us(e)) > 0;
}
