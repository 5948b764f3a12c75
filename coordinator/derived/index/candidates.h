/* candidates.h: the rows or partitions that indexes name for a read, in the order of their keys.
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
    index_search word;    /* that is looked up of several; zero: the search has no choice */
    index_cursor *cursor; /* NULL until it is opened */
    bytes head;           /* the key that it has found last; null: it has no more */
} candidate_source;

typedef struct candidates {
    index_query q;
    bool names_rows; /* else partitions */
    unsigned n;      /* may be 0 */
    candidate_source *sources;
    candidate_source **heap; /* by head, those without one last */
    bool has_heads;          /* false: all sources must seek */
    bool is_intersected;
    found_row found; /* of the last candidate; valid until the next */
    buf at;          /* the least storage key that is still of interest */
    uint64_t jumps;  /* grows whenever a candidate may have been passed over */
    uint32_t range;  /* the first of the command's ranges that has not been passed */
} candidates;

/* Prepares the lookups of the query's clauses that name rows, or of those that name partitions,
 * from the command's start or resume position. The rows of a reversed read still ascend, from the
 * start of its slices. */
void candidates_init(candidates *x, const index_query *q, bool names_rows);
/* Makes each search for several words look up the rarest one. */
int co_fn candidates_choose_terms(candidates *x);
int candidates_open(candidates *x);
/* Opens the lookups again, at their start. */
int candidates_rewind(candidates *x);
/* Finds the storage key of the next one without passing it. It is null if there is none, and valid
 * until the next call. */
int co_fn candidates_peek(candidates *x, bytes *ret);
/* Returns 1 and the next one, in the arena; 0 if there is none; or an error. A row may lie outside
 * the command's slices. The following ones then lie in the next slice or partition. */
int co_fn candidates_next(candidates *x, arena *a, index_position *ret);
/* From now on, leaves out most rows that do not match this search too. */
void candidates_intersect(candidates *x, const term_search *terms);
/* Whether the row has a word that is looked up for a search of several. Its entry is then not
 * stale.
 */
bool candidates_have_word_of(const candidates *x, bytes key, const row *r, arena *scratch);
/* Reports that the entries of all rows from `first` to `last` are stale. They must be all
 * candidates between these two, so `jumps` was the same for both. */
void co_fn candidates_mark_stale(candidates *x, index_position first, index_position last);
/* Leaves out the rows up to and including this one. */
void candidates_skip_through(candidates *x, index_position row);
/* Leaves out the remaining rows of a partition. */
void candidates_skip_partition(candidates *x, bytes key);
/* Skips rows that the deletion `by` hides. The deletion covers the last candidate and ends before
 * `end`, or at the end of the partition if `end` has no clustering. */
int co_fn candidates_pass_deleted(candidates *x, index_position end, deletion by);
void candidates_done(candidates *x);
