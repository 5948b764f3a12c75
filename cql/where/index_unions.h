/* index_unions.h: answers IN and OR by a union of index lookups.
 *
 * A union only finds candidates. The restriction itself stays among the filters.
 *
 * Owner:  the arena. Thread: pure functions.
 */
#pragma once
#include "cql/where/restrictions.h"

/* The unions that can answer a restriction or a branch. Each finds all matching rows, so only the
 * cheapest is read. */
typedef struct union_choices {
    unsigned n; /* 0: no index can answer the restriction */
    index_union at[INDEX_CLAUSES_MAX];
    bool is_sai;     /* SAI indexes answer every column that the restriction compares */
    bool is_allowed; /* each branch would run without ALLOW FILTERING */
} union_choices;

static inline bool restriction_is_union(const restriction *r)
{
    return r->op == AST_OR || (r->op == AST_IN && r->n_columns == 1);
}

/* Finds the union of index lookups that answers a restriction. The result has at most one
 * choice. */
union_choices restriction_find_unions(const table *t, const restriction *r, arena *a);
