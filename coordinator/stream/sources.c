#include "coordinator/stream/sources.h"

#include "coordinator/placement/local_ranges.h"

/* ---- pieces ---- */

static ring_piece piece_at(const ring *r, const keyspace *ks, bytes token, arena *a)
{
    uint16_t list[RING_NODES_MAX];
    ring_piece p = {.replication = ring_replication(r, ks),
                    .is_replica = arena_array(a, bool, r->n_endpoints)};
    for (unsigned i = ring_replicas(r, ring_replication(r, ks), token, list); i-- > 0;)
        p.is_replica[list[i]] = true;
    unsigned n =
        r->other ? ring_replicas(r->other, ring_replication(r->other, ks), token, list) : 0;
    p.is_pending = !p.is_replica[r->local] && replicas_contain(list, n, r->local);
    return p;
}

static void add_piece(const ring *r, ring_pieces *all, ring_piece p, arena *a)
{
    ring_piece *last = all->n ? &all->p[all->n - 1] : NULL;
    if (last && bytes_eq(last->range.to, p.range.from) && last->is_pending == p.is_pending &&
        !memcmp(last->is_replica, p.is_replica, r->n_endpoints * sizeof *p.is_replica)) {
        last->range.to = p.range.to;
        return;
    }
    all->p = arena_grow(a, all->p, all->n, sizeof p);
    all->p[all->n++] = p;
}

/* Advances *at to the first token whose range ends after the key, and returns it; null: none. */
static bytes next_token(const ring *r, unsigned *at, bytes key, arena *a)
{
    while (r && *at < r->n_tokens && bytes_cmp(ring_bound(r, *at, a), key) <= 0)
        ++*at;
    return r && *at < r->n_tokens ? r->tokens[*at].token : BYTES_NULL;
}

static bytes least_token(bytes a, bytes b)
{
    return !a.p || (b.p && bytes_cmp(b, a) < 0) ? b : a;
}

ring_pieces sources_cut(const ring *r, const keyspace *ks, key_ranges ranges, arena *a)
{
    ring_pieces all = {0};
    unsigned at = 0, other_at = 0;
    const bytes first = least_token(next_token(r, &at, BYTES_EMPTY, a),
                                    next_token(r->other, &other_at, BYTES_EMPTY, a));
    for (const key_range *k = ranges.p; k < ranges.p + ranges.n; k++) {
        bool more = true;
        for (bytes from = k->from; more;) {
            bytes token =
                least_token(next_token(r, &at, from, a), next_token(r->other, &other_at, from, a));
            bytes end = token.p ? ring_token_bound(r, token, a) : BYTES_NULL;
            ring_piece p = piece_at(r, ks, token.p ? token : first, a); /* the ring wraps around */
            more = end.p && (!k->to.p || bytes_cmp(end, k->to) < 0);
            p.range = (key_range){from, more ? end : k->to};
            add_piece(r, &all, p, a);
            from = end;
        }
    }
    return all;
}

/* ---- sources ---- */

/* A node that streams its data back appears down. */
static bool has_lost_data(const ring *r, const endpoint *e)
{
    return e->is_replacing ||
           (transition_is_removing(&r->change) && uuid_eq(e->host_id, r->change.old_host));
}

bool sources_is_missing(const ring *r, const endpoint *e)
{
    return !e->alive && !has_lost_data(r, e);
}

source_state *sources_of(const ring *r, arena *a)
{
    source_state *states = arena_array(a, source_state, r->n_endpoints);
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        const endpoint *e = &r->endpoints[i];
        const bool is_partial = has_lost_data(r, e) || endpoint_may_lack_rows(e);
        states[i] = sources_is_missing(r, e) ? SOURCE_MISSING
                    : is_partial             ? SOURCE_PARTIAL
                                             : SOURCE_SOUND;
    }
    return states;
}

typedef struct tally {
    bool has_quorum;
    const endpoint *missing;
} tally;

/* Counts the other replicas of one data center, or of all (NULL). Where a factor exceeds the nodes,
 * a quorum may have included nodes that are removed by now. */
static tally count_sources(const ring *r, const ring_piece *p, const source_state *states,
                           const char *dc)
{
    const replication *rep = p->replication;
    const unsigned factor =
        (unsigned)(!dc                                          ? replication_total(rep)
                   : rep->strategy == STRATEGY_NETWORK_TOPOLOGY ? replication_in_dc(rep, dc)
                                                                : 0);
    unsigned n = 0, sound = 0;
    const endpoint *missing = NULL;
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        if (!p->is_replica[i] || (dc && strcmp(r->endpoints[i].dc, dc) != 0))
            continue;
        n++;
        sound += i != r->local && states[i] == SOURCE_SOUND;
        if (i != r->local && states[i] == SOURCE_MISSING)
            missing = &r->endpoints[i];
    }
    return (tally){meets_every_quorum(sound, n > factor ? n : factor), missing};
}

const endpoint *sources_find_missing(const ring *r, const ring_piece *p, const source_state *states)
{
    const tally near = count_sources(r, p, states, r->endpoints[r->local].dc),
                all = count_sources(r, p, states, NULL);
    return !near.has_quorum && near.missing ? near.missing : all.has_quorum ? NULL : all.missing;
}

bool sources_have_quorum(const ring *r, const ring_piece *p, const source_state *states)
{
    return count_sources(r, p, states, r->endpoints[r->local].dc).has_quorum &&
           count_sources(r, p, states, NULL).has_quorum;
}

unsigned sources_list(const ring *r, const ring_piece *p, const source_state *states, uint16_t *out)
{
    unsigned n = 0;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (p->is_replica[i] && i != r->local && r->endpoints[i].alive &&
            states[i] != SOURCE_MISSING)
            out[n++] = (uint16_t)i;
    return n;
}

bool sources_have_changed(const ring *before, const ring *now)
{
    for (unsigned i = 0; i < now->n_endpoints; i++) {
        const endpoint *e = &now->endpoints[i];
        const endpoint *was = e->is_owed && i != now->local ? ring_host(before, &e->host_id) : NULL;
        if (was && !was->is_owed)
            return true;
    }
    return before->change.epoch != now->change.epoch;
}
