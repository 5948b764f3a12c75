/* survey.h: asks the other members what they hold of a keyspace. Gossip says only whether a node
 * lacks any range, and may be outdated, so it cannot show that rows are lost or safe to delete.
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
    key_ranges served; /* the ready ranges for which it accepts reads */
    key_ranges sound;  /* the ready ranges, except those that it gained without their rows */
    key_ranges held;   /* it may have rows there, as an owner or as a former owner */
} held_ranges;

/* The answers, combined. A replica here is another node that serves reads of the range. */
typedef struct survey {
    held_ranges *of;     /* by endpoint; empty for this node and for those that did not answer */
    bool is_whole;       /* every member that may return has answered */
    key_ranges sourced;  /* a replica is sound */
    key_ranges awaited;  /* no replica is sound, but one that may return has not answered */
    key_ranges fetching; /* no replica is sound, but a live one has yet to fetch them */
    key_ranges unready;  /* a live replica cannot be read yet */
    key_ranges stranded; /* no replica is sound, but another node has rows or is silent */
} survey;

/* Asks all other live members which ranges of the keyspace they hold, and returns their combined
 * answers. Waits for them until a timeout. */
survey co_fn survey_keyspace(coordinator *c, request *rq, ring *r, const keyspace *ks);

struct message;
/* Handles RANGES_HELD: answers which ranges of a keyspace this node owns, serves and may have rows
 * in. */
int survey_handle(void *arg, request *rq, const struct message *q, buf *reply);
