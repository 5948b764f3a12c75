/* candidates.h: the rows or partitions that an index names for a read, in the order of their keys.
 *
 * Owner:  embeds, and stays in place; candidates_close.
 * Thread: the request's worker.
 */
#pragma once
#include "coordinator/derived/index/index_scan.h"
#include "coordinator/derived/index/indexer.h"

typedef struct candidates {
    const index_query *q;
    index_search search;
    table_indexer indexer;
    index_cursor *cursor;
    bool is_scan;   /* the index cannot narrow the search, so every row or term is tested */
    buf at;         /* the least storage key that is still of interest */
    uint32_t range; /* the first of the command's ranges that has not been passed */
} candidates;

/* Starts at the command's start or resume position. q must outlive x. Call candidates_close even
 * after an error. */
int candidates_open(candidates *x, const index_query *q);
/* Returns 1 and the next one, in the arena; 0 if there is none; or an error. A row may lie outside
 * the command's slices. The following ones then lie in the next slice or partition. */
int co_fn candidates_next(candidates *x, arena *a, index_position *ret);
/* Leaves out the remaining rows of a partition. */
void candidates_skip_partition(candidates *x, bytes key);
/* Skips rows that the deletion `by` hides. The deletion covers the last candidate and ends before
 * `end`, or at the end of the partition if `end` has no clustering. */
int co_fn candidates_pass_deleted(candidates *x, index_position end, deletion by);
void candidates_close(candidates *x);
