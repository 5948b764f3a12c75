#include "coordinator/stream/local_ranges.h"

key_range ring_range(const ring *r, unsigned token, arena *a)
{
    return (key_range){token ? ring_bound(r, token - 1, a) : BYTES_EMPTY, ring_bound(r, token, a)};
}

key_ranges ring_ranges_of(const ring *r, const replication *rep, const bool *endpoints, arena *a)
{
    uint16_t replicas[RING_NODES_MAX];
    key_ranges found = {0};
    for (unsigned i = 0; r->n_tokens && i <= r->n_tokens; i++) {
        unsigned n = ring_replicas(r, rep, r->tokens[i % r->n_tokens].token, replicas);
        while (n && !endpoints[replicas[n - 1]])
            n--;
        if (n)
            key_ranges_add(&found, ring_range(r, i, a), a);
    }
    return found;
}

key_ranges ring_local_ranges(const ring *r, const replication *rep, arena *a)
{
    bool only_local[RING_NODES_MAX] = {0};
    only_local[r->local] = true;
    return ring_ranges_of(r, rep, only_local, a);
}
