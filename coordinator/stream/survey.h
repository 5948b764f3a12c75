/* survey.h: asks the other members what they hold of a keyspace. Gossip says only whether a node
 * lacks any range, and says it late, so it cannot decide the fate of rows.
 *
 * Owner:  the request's arena. Thread: worker 0. Suspend: functions marked co_fn.
 * Format: docs/internals/formats.md, "internode", RANGES_HELD.
 */
#pragma once
#include "coordinator/internal.h"
#include "coordinator/placement/key_ranges.h"

/* What one member has answered. */
typedef struct held_ranges {
    bool has_answered;
    key_ranges ready;  /* it owns them, and they are not stale */
    key_ranges served; /* of those, the ones whose reads it does not refuse */
    key_ranges sound;  /* of the ready ones, those that it has not gained without their rows */
    key_ranges held;   /* it may have rows there, as an owner or as kept leftovers */
} held_ranges;

/* "Replicas" are the other nodes of the placement that reads use. */
typedef struct survey {
    held_ranges *of;     /* by endpoint; empty for this node and for those that did not answer */
    bool is_whole;       /* every member that may return has answered */
    key_ranges sourced;  /* a replica is sound */
    key_ranges awaited;  /* none is, but one that may return has not answered */
    key_ranges fetching; /* none is, but a live one has yet to fetch them */
    key_ranges unready;  /* a live replica cannot be read yet */
    key_ranges stranded; /* none is sound, and a node that is no replica has rows, or is silent */
} survey;

survey co_fn survey_keyspace(coordinator *c, request *rq, ring *r, const keyspace *ks);

struct message;
int survey_handle(void *arg, request *rq, const struct message *q, buf *reply);
