/* local_ranges.h: the keys of which this node is a replica. A pure function of a ring. */
#pragma once
#include "coordinator/stream/key_ranges.h"
#include "gossip/ring.h"

/* In the arena. During a topology change, pass ring_before or ring_after to choose a placement. */
key_ranges ring_local_ranges(const ring *r, const replication *rep, arena *a);
/* The same for all endpoints that are flagged. */
key_ranges ring_ranges_of(const ring *r, const replication *rep, const bool *endpoints, arena *a);
/* The range that ends at the n-th token. n_tokens: the keys after the last one, which belong to the
 * first. */
key_range ring_range(const ring *r, unsigned token, arena *a);
