/* Decides when system_auth needs another replication to follow the ring: a replica on each node, up
 * to three in each data center. replication_changes.c leads the change.
 *
 * Nothing is stored before that change is done. So the ring's vote orders these decisions, and one
 * that cannot begin leaves nothing behind that a command would have to wait for. */
#include <sys/param.h>

#include "cql/auth/login.h"
#include "model/schema/options/auth_replication.h"
#include "server/membership/membership_internal.h"

enum { FACTOR_MAX = 3 };

/* A single node keeps the replication that it starts with. Returns false if the data centers are
 * too many. */
static bool choose_replication(const ring *r, replication *ret)
{
    replication to = {.strategy = STRATEGY_NETWORK_TOPOLOGY};
    for (const ring_dc *dc = r->dcs; dc < r->dcs + r->n_dcs; dc++) {
        if (!dc->nodes)
            continue;
        if (to.n_dcs == ARRAY_LEN(to.dcs))
            return false;
        to.dcs[to.n_dcs].dc = dc->name;
        to.dcs[to.n_dcs++].factor = (int)MIN(dc->nodes, FACTOR_MAX);
    }
    *ret = replication_total(&to) > 1 ? to : (replication){STRATEGY_SIMPLE, .factor = 1};
    return true;
}

/* Whether the change would neither wait for a node nor delay one. A node that has joined without
 * streaming must first be rebuilt from the present replicas. The previous release would not store
 * the new definition. */
static bool is_at_rest(const ring *r)
{
    for (const endpoint *e = r->endpoints; e < r->endpoints + r->n_endpoints; e++)
        if (e->placed ? !e->alive || e->unstreamed : e->alive && e->status == ENDPOINT_JOINING)
            return false;
    return (!transition_is_active(&r->change) || r->change.kind == TRANSITION_REPLICATION) &&
           !ring_find_earlier(r, RELEASE_0_9);
}

/* The change must not begin the ring's history (gossip.h): seeds would no longer join at once, and
 * a ring that was founded by mistake would stay. Until then the only role is the default one, which
 * every node has. */
static bool has_history(const node *n)
{
    return gossip_has_history(gossiper_state(n->gossiper)) || cql_has_written_roles(n->cql);
}

follow_state auth_follower_check(const membership *m, const schema *s, altered_keyspace *ret)
{
    const node *n = m->node;
    const keyspace *ks = schema_keyspace(s, AUTH_KEYSPACE);
    replication to;
    if (!node_requires_login(n) || !n->ring->endpoints[n->ring->local].placed ||
        !keyspace_follows_ring(ks) || !is_at_rest(n->ring) || !choose_replication(n->ring, &to) ||
        replication_equal(&to, ks->placed))
        return FOLLOW_NOT_DUE;
    if (!has_history(n))
        return FOLLOW_AWAITS_HISTORY;
    /* The epoch alone starts again in a cluster that has got its schema from a snapshot. */
    const int64_t by_epoch_us = AUTH_FOLLOWS_FIRST_US + (int64_t)m->acceptor.known.epoch;
    *ret = (altered_keyspace){ks->name, MAX(by_epoch_us, ks->placed_us + 1), to};
    return FOLLOW_DUE;
}
