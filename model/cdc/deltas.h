/* deltas.h: a mutation, split into the parts that one row of the log can describe.
 *
 * A log row has one timestamp, one TTL and one operation. All deltas with the same timestamp form
 * one change.
 *
 * Owner: the arena; deltas share the mutation's values. Thread: pure functions.
 */
#pragma once
#include "model/mutation.h"

/* In the order of the log. Deletions are last, because they win at equal timestamps. */
typedef enum delta_kind {
    DELTA_STATIC,
    DELTA_ROW,
    DELTA_ROW_DELETION,
    DELTA_RANGE_DELETION,
    DELTA_PARTITION_DELETION
} delta_kind;

typedef struct delta {
    int64_t timestamp;
    delta_kind kind;
    int32_t ttl_s;
    /* The data that is written or deleted; set for the first three kinds. */
    row part;
    const row *of;                /* the whole row, for its clustering */
    const range_tombstone *range; /* DELTA_RANGE_DELETION */
} delta;

typedef struct deltas {
    uint32_t n;
    delta *p;
} deltas;

/* Sorted by timestamp, kind, clustering and TTL. The deletion of a collection counts as a
 * microsecond later, so that it joins the elements that replace it. */
deltas deltas_of(const mutation *m, int64_t now_s, arena *a);
