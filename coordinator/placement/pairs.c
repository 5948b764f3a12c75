#include "coordinator/placement/pairs.h"

typedef struct replicas {
    unsigned n;
    uint16_t list[RING_NODES_MAX];
} replicas;

static bool has(const replicas *all, uint16_t endpoint)
{
    return replicas_contain(all->list, all->n, endpoint);
}

/* The index of the next replica, from i on, that is not also in `others`. With
 * NetworkTopologyStrategy only replicas in the local data center are paired. */
static unsigned next_unpaired(const ring *r, const replication *rep, const replicas *all,
                              const replicas *others, unsigned i)
{
    bool by_dc = rep->strategy == STRATEGY_NETWORK_TOPOLOGY;
    while (i < all->n && (has(others, all->list[i]) ||
                          (by_dc && r->sites[all->list[i]].dc != r->sites[r->local].dc)))
        i++;
    return i;
}

/* Lists a token's replicas, during a ring change those of both placements. Returns whether the
 * placements differ. */
static bool find_all(const ring *r, const keyspace *ks, bytes token, replicas *ret)
{
    uint16_t later[RING_NODES_MAX];
    ret->n = ring_replicas(r, ring_replication(r, ks), token, ret->list);
    if (!r->other)
        return false;
    const unsigned n = ring_replicas(r->other, ring_replication(r->other, ks), token, later);
    const bool differ = n != ret->n || memcmp(later, ret->list, n * sizeof *later) != 0;
    for (unsigned i = 0; i < n && ret->n < RING_NODES_MAX; i++)
        if (!has(ret, later[i]))
            ret->list[ret->n++] = later[i];
    return differ;
}

unsigned pairs_find_all_replicas(const ring *r, const keyspace *ks, bytes token, uint16_t *out)
{
    replicas all;
    find_all(r, ks, token, &all);
    memcpy(out, all.list, all.n * sizeof *out);
    return all.n;
}

/* Whether one of the replicas has yet to fetch ranges. A replica that lacks a row cannot derive the
 * updates that remove the row from a view. */
static bool may_lack_rows(const ring *r, const replicas *all)
{
    for (unsigned i = 0; i < all->n; i++)
        if (r->endpoints[all->list[i]].is_owed)
            return true;
    return false;
}

unsigned pairs_find_view_replicas(const ring *r, const keyspace *ks, bytes row_token,
                                  bytes view_token, uint16_t *out)
{
    replicas rows, views;
    const replication *rep = ring_replication(r, ks);
    uint16_t self = (uint16_t)r->local;
    const bool row_moves = find_all(r, ks, row_token, &rows);
    if (!has(&rows, self))
        return 0;
    const bool view_moves = find_all(r, ks, view_token, &views);
    const bool is_paired = !row_moves && !view_moves && !may_lack_rows(r, &rows);
    *out = self;
    if (is_paired && has(&views, self))
        return 1;
    unsigned i = next_unpaired(r, rep, &rows, &views, 0),
             k = next_unpaired(r, rep, &views, &rows, 0);
    while (i < rows.n && k < views.n && rows.list[i] != self) {
        i = next_unpaired(r, rep, &rows, &views, i + 1);
        k = next_unpaired(r, rep, &views, &rows, k + 1);
    }
    if (is_paired && i < rows.n && k < views.n) {
        *out = views.list[k];
        return 1;
    }
    memcpy(out, views.list, views.n * sizeof *out);
    return views.n;
}
