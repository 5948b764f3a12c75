#include "cql/where/index_unions.h"

#include <sys/param.h>

#include "cql/where/usable_indexes.h"
#include "model/index/vector_options.h"

/* A condition on one column. IN is a lookup for each value. */
static union_choices of_column(const table *t, const restriction *r, arena *a)
{
    restriction one = *r;
    one.op = r->op == AST_IN ? AST_EQ : r->op;
    const index_def *sai = restriction_find_sai(t, &one);
    const index_def *ix = sai ? sai : restriction_find_index(t, &one);
    if (!ix || index_is_vector(ix))
        return (union_choices){0};
    index_condition *c = arena_new(a, index_condition);
    *c = (index_condition){ix, r};
    return (union_choices){1, {{1, c}}, sai != NULL, true};
}

/* Makes a bound the other end of a range that is among the choices. */
static bool join_range(union_choices *all, const index_union *bound)
{
    const index_condition *b = bound->any;
    if (bound->n > 1 || !operator_is_slice(b->r->op))
        return false;
    for (index_union *u = all->at; u < all->at + all->n; u++)
        if (u->n == 1 && u->any->index == b->index && operator_is_slice(u->any->r->op)) {
            u->any->until = b->r;
            return true;
        }
    return false;
}

/* As for a whole WHERE clause, SAI answers a column if it answers one of its conditions. */
static bool has_sai_on_column(const table *t, const conjunction *b, const restriction *r, arena *a)
{
    for (const restriction *other = b->all; r->n_columns == 1 && other < b->all + b->n; other++)
        if (other->n_columns == 1 && *other->columns == *r->columns &&
            of_column(t, other, a).is_sai)
            return true;
    return false;
}

/* A row of a branch meets each of its conditions, so any one of them finds it. */
static union_choices of_branch(const table *t, const conjunction *b, arena *a)
{
    union_choices all = {.is_sai = true, .is_allowed = true};
    unsigned n_conditions = 0;
    for (const restriction *r = b->all; r < b->all + b->n; r++) {
        const union_choices one = restriction_find_unions(t, r, a);
        all.is_sai = all.is_sai && (one.is_sai || has_sai_on_column(t, b, r, a));
        all.is_allowed &= one.is_allowed;
        if (one.n && join_range(&all, one.at))
            continue;
        n_conditions++;
        for (unsigned i = 0; i < one.n && all.n < INDEX_CLAUSES_MAX; i++)
            all.at[all.n++] = one.at[i];
    }
    all.is_allowed = all.is_sai || (all.is_allowed && n_conditions == 1);
    return all;
}

/* Takes one choice of each branch. If there are too many combinations to try them all, the k-th has
 * the k-th choice of each. */
static index_union combine(const union_choices *branches, unsigned n, unsigned k, bool tries_all,
                           arena *a)
{
    index_union all = {0};
    for (const union_choices *b = branches; b < branches + n; b++) {
        const index_union *u = &b->at[k % b->n];
        k /= tries_all ? b->n : 1;
        for (unsigned i = 0; i < u->n; i++)
            *array_add(a, all.any, all.n) = u->any[i];
    }
    return all;
}

union_choices restriction_find_unions(const table *t, const restriction *r, arena *a)
{
    if (r->op != AST_OR)
        return of_column(t, r, a);
    union_choices all = {.is_sai = true, .is_allowed = true};
    union_choices *branches = arena_array(a, union_choices, r->n_branches);
    unsigned combinations = 1, most = 1;
    for (unsigned i = 0; i < r->n_branches; i++) {
        const union_choices *b = &branches[i];
        branches[i] = of_branch(t, &r->branches[i], a);
        if (!b->n)
            return (union_choices){0};
        combinations = MIN(combinations * b->n, INDEX_CLAUSES_MAX + 1);
        most = MAX(most, b->n);
        all.is_sai &= b->is_sai;
        all.is_allowed &= b->is_allowed;
    }
    const bool tries_all = combinations <= INDEX_CLAUSES_MAX;
    for (; all.n < (tries_all ? combinations : most); all.n++)
        all.at[all.n] = combine(branches, r->n_branches, all.n, tries_all, a);
    return all;
}
