/* candidates.h: iterates, in key order, over the candidates of a read: the rows or partitions that
 * its indexes list.
 *
 * The clauses of a union are merged, so each candidate comes once.
 *
 * Owner:  embeds, and stays in place; candidates_done.
 * Thread: the request's worker.
 */
#pragma once
#include "coordinator/derived/index/index_scan.h"
#include "coordinator/derived/index/indexer.h"
#include "storage/index/index.h"

/* The lookup of one clause. */
typedef struct candidate_source {
    const clause_search *clause;
    table_indexer indexer;
    index_lookup lookup;
    index_cursor *cursor; /* NULL until it is opened */
    bytes head;           /* the key that the cursor found last; null: the cursor is exhausted */
} candidate_source;

typedef struct candidates {
    index_query q;
    bool names_rows; /* the candidates are rows; false: partitions */
    unsigned n;      /* the number of sources; may be 0 */
    candidate_source *sources;
    candidate_source **heap; /* a min-heap by `head`; exhausted sources come last */
    bool has_heads;          /* false: all sources must seek */
    bool is_intersected;
    found_row found; /* what the index cursor saw of the last candidate; valid until the next */
    buf at;          /* the least storage key that is still of interest */
    uint64_t jumps;  /* incremented whenever a candidate may have been skipped */
    uint32_t range;  /* the first of the command's ranges that has not been passed */
} candidates;

/* Prepares the lookups of the query's clauses that list rows (names_rows), or of the clauses that
 * list partitions. They begin at the command's start or resume position. The rows of a reversed
 * read still ascend, from the start of its slices. */
void candidates_init(candidates *iter, const index_query *q, bool names_rows);
/* For each search for several words, chooses the rarest word to lead the intersection. */
int co_fn candidates_choose_terms(candidates *iter);
int candidates_open(candidates *iter);
/* Opens the lookups again, at their start. */
int candidates_rewind(candidates *iter);
/* Finds the storage key of the next candidate without consuming it. The key is null if there is no
 * candidate, and is valid until the next call. */
int co_fn candidates_peek(candidates *iter, bytes *ret);
/* Returns 1 and the next one, in the arena; 0 if there is none; or an error. A row may lie outside
 * the command's slices. The following ones then lie in the next slice or partition. */
int co_fn candidates_next(candidates *x, arena *a, index_position *ret);
/* Intersects the remaining candidates with another search, which skips most rows that do not match
 * both. */
void candidates_intersect(candidates *iter, const term_search *terms);
/* Reports to storage that the index entries of all rows from `first` to `last` are stale. No
 * candidate between the two may have been skipped, so `jumps` must have been equal for both. */
void co_fn candidates_mark_stale(candidates *iter, index_position first, index_position last);
/* Skips the rows up to and including `row`. */
void candidates_skip_through(candidates *iter, index_position row);
/* Leaves out the remaining rows of a partition. */
void candidates_skip_partition(candidates *x, bytes key);
/* Skips rows that the deletion `by` hides. The deletion covers the last candidate and ends before
 * `end`, or at the end of the partition if `end` has no clustering. */
int co_fn candidates_pass_deleted(candidates *x, index_position end, deletion by);
void candidates_done(candidates *iter);
