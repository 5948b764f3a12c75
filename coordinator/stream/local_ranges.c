#include "coordinator/stream/local_ranges.h"

static bool is_replica(const ring *r, const replication *rep, unsigned token)
{
    uint16_t replicas[RING_NODES_MAX];
    unsigned n = ring_replicas(r, rep, r->tokens[token].token, replicas);
    return replicas_contain(replicas, n, r->local);
}

/* The keys after the last token belong to the first. */
key_ranges ring_local_ranges(const ring *r, const replication *rep, arena *a)
{
    key_ranges own = {0};
    for (unsigned i = 0; r->n_tokens && i <= r->n_tokens; i++)
        if (is_replica(r, rep, i % r->n_tokens))
            key_ranges_add(
                &own, (key_range){i ? ring_bound(r, i - 1, a) : BYTES_EMPTY, ring_bound(r, i, a)},
                a);
    return own;
}
