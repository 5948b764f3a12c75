/* allocation.h: chooses tokens for a new node that balance ownership for a replication factor in
 * its data center.
 *
 * Each trial splits ranges of the most loaded nodes. The result is the trial that leaves the
 * smallest maximum load.
 *
 * Thread: any. The result depends only on the arguments, including the seed.
 */
#pragma once
#include "gossip/ring.h"

typedef struct allocation {
    const ring *ring;            /* includes this node, whose tokens are ignored */
    unsigned replication_factor; /* in this node's data center */
    unsigned n;                  /* tokens wanted */
    uint64_t seed;
} allocation;

/* Returns n tokens in ascending order, in the arena. NULL if the partitioner's tokens are not
 * numbers. */
const bytes *allocation_choose(const allocation *x, arena *a);
