/* The gossiped statuses of the hosts that a topology change is about. A record decides where these
 * hosts are placed, but only until the next record replaces it. From then on their statuses do. */
#include "server/membership/membership_internal.h"

void statuses_begin(const membership *m, transition_kind kind, const uuid *host)
{
    gossiper *g = m->node->gossiper;
    if (kind == TRANSITION_LEAVE)
        gossiper_set_status(g, *host, "LEAVING");
    else if (kind == TRANSITION_MOVE)
        gossiper_set_status(g, *host, "MOVING");
    else if (kind == TRANSITION_REMOVE)
        gossiper_set_status(g, *host, "removing");
}

/* The status that this node must gossip for an endpoint; NULL: none. */
static const char *status_after_step(const membership *m, const transition *t, const endpoint *e)
{
    bool added = transition_adds(t, &e->host_id);
    /* With override_decommission, a dropped host may already be joining again. */
    bool dropped = transition_drops(t, &e->host_id) && e->status != ENDPOINT_JOINING;
    bool local = uuid_eq(e->host_id, m->node->host_id);
    if (t->step == STEP_CANCELLED && dropped)
        return (local ? cluster_is_member(m->node) : !e->alive) ? "NORMAL" : NULL;
    if (t->step >= STEP_SWITCHED && added)
        return e->alive ? NULL : "NORMAL";
    if (t->step == STEP_DONE && dropped && t->kind == TRANSITION_LEAVE)
        return e->alive ? NULL : "LEFT";
    return t->step == STEP_DONE && dropped ? "removed" : NULL;
}

void statuses_settle(const membership *m, const transition *t)
{
    ring *r = gossiper_ring(m->node->gossiper);
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        const char *status = status_after_step(m, t, &r->endpoints[i]);
        if (status)
            gossiper_set_status(m->node->gossiper, r->endpoints[i].host_id, status);
    }
    ring_unref(r);
}

/* The host may have been assassinated since. */
static bool has_arrived(const member *x, const transition *t)
{
    return member_has_left(x) || (member_is(x, "NORMAL") &&
                                  (!t->to.n || member_has_token(x, bytes_of(t->to.b, t->to.n))));
}

bool statuses_match(const membership *m, const transition *t)
{
    const gossip *g = gossiper_state(m->node->gossiper);
    bool match = true;
    for (size_t i = 0; i < gossip_size(g); i++) {
        const member *x = gossip_member(g, i);
        uuid host = member_host(x);
        if (t->step >= STEP_SWITCHED && transition_adds(t, &host))
            match &= has_arrived(x, t);
        else if (t->step == STEP_DONE && transition_drops(t, &host))
            match &= !x->has_tokens;
    }
    return match;
}
