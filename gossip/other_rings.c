/* Tells this node's ring from others of the same cluster name. Two nodes are in one ring if they
 * know a common token owner. Rings without one merge only while neither has a history. */
#include "gossip/members.h"

/* A new seed announces NORMAL from the start, but owns nothing during its shadow round. */
static bool is_owner(const gossip *g, const member *m)
{
    return m->has_tokens && (m != g->self || g->was_member || !g->shadowing);
}

static bool shows_history(const gossip *g, const member *m)
{
    const uuid version = member_uuid(m, STATE_SCHEMA);
    return member_value(m, STATE_TRANSITION).n ||
           (!uuid_eq(version, (uuid){0}) && !uuid_eq(version, g->empty_schema));
}

void gossip_note_history(gossip *g)
{
    g->has_history = true;
}

bool gossip_has_history(const gossip *g)
{
    bool found = g->has_history;
    for (size_t i = 0; i < g->members.n && !found; i++)
        found = shows_history(g, g->members.p[i]);
    return found;
}

ring_identity identity_of_own_ring(const gossip *g, arena *a)
{
    uuid *owners = arena_array(a, uuid, g->members.n);
    size_t n = 0;
    for (size_t i = 0; i < g->members.n; i++)
        if (is_owner(g, g->members.p[i]))
            owners[n++] = g->members.p[i]->host;
    return (ring_identity){true, gossip_has_history(g), bytes_of(owners, n * sizeof *owners)};
}

bool identity_has_owners(const gossip *g)
{
    bool found = false;
    for (size_t i = 0; i < g->members.n && !found; i++)
        found = is_owner(g, g->members.p[i]);
    return found;
}

static bool has_common_owner(const gossip *g, bytes owners)
{
    for (reader in = reader_of(owners); rd_left(&in) >= sizeof(uuid);) {
        const member *m = gossip_find_host(g, rd_uuid(&in));
        if (m && is_owner(g, m))
            return true;
    }
    return false;
}

void identity_share_history(gossip *g, const ring_identity *theirs)
{
    g->has_history |= theirs->has_history && has_common_owner(g, theirs->owners);
}

bool identity_compare(const gossip *g, const ring_identity *theirs)
{
    return has_common_owner(g, theirs->owners) || !theirs->owners.n || !identity_has_owners(g) ||
           !(theirs->has_history || gossip_has_history(g));
}

bool identity_is_overridden(const gossip *g)
{
    return g->merges_rings || (g->reuse_address && !gossip_has_history(g));
}
