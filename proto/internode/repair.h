/* repair.h: the internode messages of repair, other than digests (model/read/merkle.h). */
#pragma once
#include "model/read/changes.h"
#include "proto/internode/internode.h"

/* REPAIRED: these ranges of a table were equal on all their replicas. The reply is empty. */
typedef struct repaired_body {
    uuid table;
    int64_t at_us; /* when the repair began */
    uint32_t n_ranges;
    bytes *tokens; /* two for each: (left, right] */
} repaired_body;
void repaired_body_encode(const repaired_body *b, buf *out);
int repaired_body_decode(bytes in, arena *a, repaired_body *ret, err_info *e);

/* What a replica remembers of the last complete repair of a range. All zero: none. */
typedef struct repair_mark {
    uint64_t began_ms; /* identifies that repair */
    uint64_t round;    /* what any replica had from before this round is on all of them */
    uint64_t full_ms;  /* when the last full repair began */
    uint64_t epoch;    /* this replica's epoch (storage/maintenance/changes.h) */
} repair_mark;
void repair_mark_encode(const repair_mark *m, buf *out);
repair_mark repair_mark_decode(reader *in);

/* REPAIR_ROUND: a repaired_body, whose time is the round to begin. The reply is the repair_mark
 * that all its ranges share, with the current epoch in any case, and a byte: 1 if most of the table
 * has changed since.
 *
 * REPAIR_MARK: a repair_mark to store, and a repaired_body with its ranges. The reply is empty.
 *
 * REPAIR_CHANGES: a change_query. The reply is a change_page. */
void change_query_encode(const change_query *q, buf *out);
int change_query_decode(bytes in, change_query *ret, err_info *e);
void change_page_encode(const change_page *p, buf *out);
/* Checks that the page answers the query. It points into `in`. */
int change_page_decode(bytes in, const change_query *q, arena *a, change_page *ret, err_info *e);
