/* index_unions.h: answers IN and OR by a union of index lookups.
 *
 * A union only finds candidates. The restriction itself stays among the filters.
 *
 * Owner:  the arena. Thread: pure functions.
 */
#pragma once
#include "cql/where/restrictions.h"

/* Each of them finds all rows of a restriction or a branch, so only the cheapest is read. */
typedef struct union_choices {
    unsigned n; /* 0: no index can answer the restriction */
    index_union at[INDEX_CLAUSES_MAX];
    bool is_sai;     /* SAI answers all that the restriction compares */
    bool is_allowed; /* each of its branches would run without ALLOW FILTERING */
} union_choices;

static inline bool restriction_is_union(const restriction *r)
{
    return r->op == AST_OR || (r->op == AST_IN && r->n_columns == 1);
}

/* Returns at most one choice. */
union_choices restriction_find_unions(const table *t, const restriction *r, arena *a);
