/* stream_plan.h: which ranges this node must stream, and from which senders. A pure function of the
 * ring.
 *
 * A node that gains a range streams it from the replica that loses it, and so has every write that
 * this replica acknowledged. If that replica is down, the others together have every write that a
 * quorum acknowledged, provided that enough of them are up; otherwise the node waits for them. A
 * node that is replaced or removed does not return, so the remaining replicas must suffice. If more
 * of them are down, the node waits only for a while, and the range then stays incomplete.
 *
 * In a change of replication, no replica takes the place of another. A new replica streams from one
 * of the old ones, and then compares with all of them. A rebuild does the same. If a range loses a
 * replica without a successor, in any change, those that stay compare too.
 *
 * Owner: the arena.
 */
#pragma once
#include "coordinator/placement/key_ranges.h"
#include "coordinator/stream/rebuild_scope.h"
#include "gossip/ring.h"

typedef enum stream_goal {
    STREAM_GAINED,  /* this node's ranges in ring->other that it does not have yet */
    STREAM_REBUILD, /* all its ranges, from one replica each */
    STREAM_LOST     /* all its ranges, from all other replicas together */
} stream_goal;

typedef struct stream_plan_input {
    const ring *ring;
    const replication *replication;
    stream_goal goal;
    const rebuild_scope *scope; /* STREAM_REBUILD; NULL: no restriction */
    bool wait_for_down;         /* wait for a down sender, unless it is being removed or replaced */
    bool optional;              /* never wait: skip the ranges whose replicas are all down */
    /* For STREAM_GAINED: the replication in ring->other, if it differs. */
    const replication *altered;
} stream_plan_input;

/* A sender and its ranges. */
typedef struct stream_source {
    uint16_t sender;
    bool whole; /* this sender suffices; otherwise all senders of a range are needed */
    key_ranges ranges;
} stream_source;

typedef struct stream_plan {
    stream_source *sources;
    unsigned n;
    key_ranges waiting; /* ranges whose senders are down; skipped if `optional` */
    bool *is_awaited;   /* by endpoint: it is down, and causes `waiting` or `lacks_quorum` */
    /* The live replicas of the ranges that come from one sender or from none. Unless
     * `must_compare`, that sender has all that this node needs. */
    stream_source *compared;
    unsigned n_compared;
    bool must_compare;
    bool lacks_quorum; /* too many replicas are down for a comparison to find every write */
    bool is_partial;   /* the scope of a rebuild excludes too many senders */
} stream_plan;

stream_plan stream_plan_make(const stream_plan_input *q, arena *a);
/* Whether every quorum of a range's replicas, in one data center or in all (NULL), includes a node
 * that can send the range. `missing` flags the endpoints that cannot. */
bool stream_quorums_have_source(const ring *r, const uint16_t *list, unsigned n, const char *dc,
                                const bool *missing);
/* In a change of replication: whether the replicas that keep a range must also compare it with the
 * old replicas. They must if a replica loses the range, because it alone may have a write, or if
 * the range had fewer replicas than its old replication factor. */
bool stream_compares_all(const replication *from, const uint16_t *old, unsigned n_old,
                         const uint16_t *new, unsigned n_new);
/* In a change of replication: removes from a range's old replicas those whose whole data center is
 * down and has no replicas in `to`, so that the change does not wait for them. If they are the only
 * replicas, they stay. Returns the new length. */
unsigned stream_omit_dead_dropped_dcs(const ring *r, const replication *to, uint16_t *old,
                                      unsigned n);
/* In a change of replication: whether the old replicas of a range that are not missing have every
 * write that was acknowledged by a quorum, of all of them or of those in the receiver's data
 * center. */
bool stream_has_altered_sources(const ring *r, const uint16_t *old, unsigned n, uint16_t receiver,
                                const bool *missing);
