/* matcher.h: tests rows and partitions against an index clause and its alternatives.
 *
 * An index on a regular or clustering column names rows. One on a static column or on a part of the
 * partition key names partitions. A union of clauses may have both kinds.
 *
 * Owner:  the arena that it was made in. It borrows the table and the clause.
 * Thread: one.
 */
#pragma once
#include "model/index/entries.h"

static inline bool index_names_rows(const index_def *ix)
{
    return ix->column->kind == COLUMN_CLUSTERING || ix->column->kind == COLUMN_REGULAR;
}

/* One clause of a union, after analysis. */
typedef struct clause_search {
    const index_def *index;
    index_search search;
} clause_search;

typedef struct index_matcher {
    const table *table;
    int64_t now_s;
    unsigned n;
    const clause_search *all;
    bool names_rows, names_partitions, reads_static; /* each is true if it holds for any clause */
    unsigned n_tests;
    const struct index_test *tests;
} index_matcher;

/* Prepares a matcher for the clause `first` and its alternatives. Returns false if `t` is NULL, or
 * lacks the index of one of the clauses. */
bool index_matcher_init(index_matcher *m, const table *t, const index_clause *first, int64_t now_s,
                        arena *a);
/* Whether a live row matches one of the clauses on a regular or clustering column. */
bool index_matcher_has_row(const index_matcher *m, bytes key, const row *r, arena *a);
/* Whether a partition matches one of the clauses on a static column or a partition key column. */
bool index_matcher_has_partition(const index_matcher *m, const partition *p, arena *a);
/* Returns how many bytes of text the tests have analyzed so far. */
uint64_t index_matcher_analyzed_bytes(const index_matcher *m);
