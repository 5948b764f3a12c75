/* allocation.h: tokens for a new node that leave the ring evenly parted, for a number of copies in
 * its data centre.
 *
 * Tries several ways to take from those who have most what each can spare, and keeps the one after
 * which the fullest node has least.
 *
 * Thread: pure but for chance.
 */
#pragma once
#include "gossip/ring.h"

typedef struct allocation {
    const ring *ring;            /* with this node in it, whose tokens do not matter */
    unsigned replication_factor; /* of each row in its data centre */
    unsigned n;                  /* tokens wanted */
    uint64_t seed;
} allocation;

/* n of them, ascending, in the arena. Only for partitioners whose tokens are numbers: else NULL. */
const bytes *allocation_choose(const allocation *x, arena *a);
