/* sources.h: whether the replicas that can be asked have every acknowledged write of a range. Pure
 * functions of a ring. Results are in the arena.
 */
#pragma once
#include "coordinator/placement/key_ranges.h"
#include "gossip/ring.h"

/* A range with the same replicas throughout. */
typedef struct ring_piece {
    key_range range;
    const replication *replication;
    bool *is_replica; /* by endpoint, in the placement that reads use */
    bool is_pending;  /* this node is a replica only in the other placement of a ring change */
} ring_piece;

typedef struct ring_pieces {
    ring_piece *p;
    unsigned n;
} ring_pieces;

/* Cuts ranges where the replicas of a replicated keyspace change. */
ring_pieces sources_cut(const ring *r, const keyspace *ks, key_ranges ranges, arena *a);

typedef enum source_state {
    SOURCE_MISSING, /* cannot be asked */
    SOURCE_PARTIAL, /* gives all that it ever will, but may lack writes */
    SOURCE_SOUND
} source_state;

/* Returns the state of each endpoint. A node with incomplete ranges is partial, and so is a dead
 * one that is being removed or replaced. */
source_state *sources_of(const ring *r, arena *a);
bool sources_is_missing(const ring *r, const endpoint *e);
/* Returns NULL if the sources suffice, and otherwise a replica to wait for. They suffice if every
 * quorum has a sound source or no replica is missing, both in the ring and in this data center. */
const endpoint *sources_find_missing(const ring *r, const ring_piece *p,
                                     const source_state *states);
/* Whether the other sound replicas have every write at QUORUM, and at LOCAL_QUORUM in this data
 * center. This can be false even if no replica is missing. */
bool sources_have_quorum(const ring *r, const ring_piece *p, const source_state *states);
/* Lists the other replicas that are up and not missing, and returns their number. */
unsigned sources_list(const ring *r, const ring_piece *p, const source_state *states,
                      uint16_t *out);
/* Whether sources that were chosen by an earlier ring may have stopped being sound. */
bool sources_have_changed(const ring *before, const ring *now);
