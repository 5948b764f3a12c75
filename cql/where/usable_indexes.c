#include "cql/where/usable_indexes.h"

#include "coordinator/cluster/features.h"

bool restrictions_need_index(const restrictions *r)
{
    for (unsigned i = 0; i < r->n_filters; i++)
        if (r->filters[i] == r->indexed)
            return false;
    return r->indexed != NULL;
}

/* A replica analyzes both the search and its rows, and index_analyzer has other terms in 0.8.0. */
bool replicas_share_rules(const restriction *r, const exec *x)
{
    return !r->rules || !r->rules->analyzer || !index_has_named_analyzer(r->rules) ||
           coordinator_all_run(x->q->c, x->rq.env, RELEASE_0_9);
}

bool index_has_target(const index_def *ix, const restriction *r)
{
    if (r->n_columns != 1 || operator_tests_null(r->op) || ix->column != r->columns[0])
        return false;
    switch (ix->target) {
    case INDEX_VALUE:
        return !restriction_tests_members(r);
    case INDEX_VALUES:
        return r->op == AST_CONTAINS || r->op == AST_NOT_CONTAINS;
    case INDEX_KEYS:
        return operator_tests_keys(r->op);
    default:
        return (r->op == AST_EQ || r->op == AST_NE) && r->map_key;
    }
}

/* Ranges compare values as they are, and so does = where an index has only their parts. */
static bool has_rules_for(const index_def *ix, ast_operator op)
{
    if (op == AST_LIKE)
        return ix->ordered;
    if (op == AST_MATCHES)
        return index_options_analyze(ix);
    return !operator_is_slice(op) && ix->analyzer && !index_tokenizes(ix);
}

const index_def *restriction_find_rules(const table *t, const restriction *r)
{
    for (unsigned i = 0; i < t->n_indexes; i++) {
        const index_def *ix = &t->indexes[i];
        if (index_has_target(ix, r) && has_rules_for(ix, r->op))
            return ix;
    }
    return NULL;
}

static bool index_serves(const index_def *ix, const restriction *r)
{
    const analyzer *an = ix->analyzer;
    if (!index_has_target(ix, r) || r->op == AST_IN || operator_is_negated(r->op))
        return false;
    if (r->rules || r->op == AST_LIKE)
        return ix == r->rules;
    if (an && an->like_only)
        return false;
    return !operator_is_slice(r->op) || (ix->ordered && !(an && analyzer_ignores_case(an)));
}

const index_def *restriction_find_index(const table *t, const restriction *r)
{
    for (unsigned i = 0; i < t->n_indexes; i++)
        if (index_serves(&t->indexes[i], r))
            return &t->indexes[i];
    return NULL;
}

const index_def *restriction_find_sai(const table *t, const restriction *r)
{
    for (unsigned i = 0; i < t->n_indexes; i++)
        if (index_serves(&t->indexes[i], r) && index_options_are_sai(t->indexes[i].options))
            return &t->indexes[i];
    return NULL;
}

const index_def *restriction_find_tuple_index(const table *t, const restriction *r)
{
    const index_def *ix = NULL;
    const bool is_one = r->op == AST_EQ || (r->op == AST_IN && !r->list && r->n_values == 1);
    if (!is_one || r->rules || r->columns[0]->kind != COLUMN_CLUSTERING)
        return NULL;
    for (unsigned k = r->n_columns; k-- > 0;)
        if (!(ix = restriction_find_sai(t, &(restriction){AST_EQ, 1, r->columns + k})))
            break;
    return ix;
}
