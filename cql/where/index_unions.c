#include "cql/where/index_unions.h"

#include "cql/where/usable_indexes.h"
#include "model/index/vector_options.h"

/* Finds the union of index lookups for a condition on one column. IN has a lookup for each
 * value. */
static union_choices find_column_unions(const table *t, const restriction *r)
{
    restriction one = *r;
    one.op = r->op == AST_IN ? AST_EQ : r->op;
    const index_def *sai = restriction_find_sai(t, &one);
    const index_def *ix = sai ? sai : restriction_find_index(t, &one);
    if (!ix || index_is_vector(ix))
        return (union_choices){0};
    return (union_choices){1, {{{ix, r}}}, sai != NULL, true};
}

/* Merges a bound into a range on the same index among the choices, as its other end. Returns false
 * if there is no such range. */
static bool join_range(union_choices *all, const index_union *bound)
{
    const index_condition *b = &bound->by;
    if (bound->n_branches || !operator_is_slice(b->r->op))
        return false;
    for (index_union *u = all->at; u < all->at + all->n; u++)
        if (u->by.index == b->index && operator_is_slice(u->by.r->op)) {
            u->by.until = b->r;
            return true;
        }
    return false;
}

/* Whether SAI answers any of the branch's conditions on r's column. As in a whole WHERE clause, SAI
 * then answers that column. */
static bool has_sai_on_column(const table *t, const conjunction *b, const restriction *r)
{
    for (const restriction *other = b->all; r->n_columns == 1 && other < b->all + b->n; other++)
        if (other->n_columns == 1 && *other->columns == *r->columns &&
            find_column_unions(t, other).is_sai)
            return true;
    return false;
}

/* Finds the unions of index lookups for one branch of an OR. A matching row meets each of the
 * branch's conditions, so the union of any one condition finds it. */
static union_choices find_branch_unions(const table *t, const conjunction *b, arena *a)
{
    union_choices all = {.is_sai = true, .is_allowed = true};
    unsigned n_conditions = 0;
    for (const restriction *r = b->all; r < b->all + b->n; r++) {
        const union_choices one = restriction_find_unions(t, r, a);
        all.is_sai = all.is_sai && (one.is_sai || has_sai_on_column(t, b, r));
        all.is_allowed &= one.is_allowed;
        if (one.n && join_range(&all, one.at))
            continue;
        n_conditions++;
        if (one.n && all.n < INDEX_CLAUSES_MAX)
            all.at[all.n++] = one.at[0];
    }
    all.is_allowed = all.is_sai || (all.is_allowed && n_conditions == 1);
    return all;
}

union_choices restriction_find_unions(const table *t, const restriction *r, arena *a)
{
    if (r->op != AST_OR)
        return find_column_unions(t, r);
    union_choices *branches = arena_array(a, union_choices, r->n_branches);
    union_choices all = {1, {{.n_branches = r->n_branches, .branches = branches}}, true, true};
    for (unsigned i = 0; i < r->n_branches; i++) {
        branches[i] = find_branch_unions(t, &r->branches[i], a);
        if (!branches[i].n)
            return (union_choices){0};
        all.is_sai &= branches[i].is_sai;
        all.is_allowed &= branches[i].is_allowed;
    }
    return all;
}
