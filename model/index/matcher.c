#include "model/index/matcher.h"

#include <stdlib.h>

/* A test of one search, or of all single terms that are asked of one index, as by a long IN. */
typedef struct index_test {
    const index_def *index;
    const index_search *search; /* NULL: a row must have one of the terms */
    uint32_t n_terms;
    bytes *terms; /* sorted */
} index_test;

static void add_test(index_matcher *m, index_test *all, const clause_search *c, arena *a)
{
    const bool is_term = c->search.match == INDEX_EQUAL && !c->search.finders;
    index_test *t = all;
    while (t < all + m->n_tests && !(is_term && !t->search && t->index == c->index))
        t++;
    if (t == all + m->n_tests)
        all[m->n_tests++] = (index_test){c->index, is_term ? NULL : &c->search};
    if (is_term)
        *array_add(a, t->terms, t->n_terms) = c->search.terms[0];
}

bool index_matcher_init(index_matcher *m, const table *t, const index_clause *first, int64_t now_s,
                        arena *a)
{
    *m = (index_matcher){t, now_s};
    for (const index_clause *q = first; q; q = q->other)
        m->n++;
    clause_search *c = arena_array(a, clause_search, m->n);
    index_test *tests = arena_array(a, index_test, m->n);
    m->all = c;
    m->tests = tests;
    for (const index_clause *q = first; q; q = q->other, c++) {
        if (!(c->index = index_of_clause(t, q)))
            return false;
        c->search = index_search_of(c->index, q, a);
        m->names_rows |= index_names_rows(c->index);
        m->names_partitions |= !index_names_rows(c->index);
        m->reads_static |= c->index->column->kind == COLUMN_STATIC;
        add_test(m, tests, c, a);
    }
    for (index_test *x = tests; x < tests + m->n_tests; x++)
        if (x->n_terms > 1)
            qsort(x->terms, x->n_terms, sizeof *x->terms, bytes_order);
    return true;
}

static bool passes_test(const index_test *t, searched_row *r)
{
    if (!r->row)
        return false;
    if (t->search)
        return index_search_matches(t->index, t->search, r);
    const index_values have = index_values_of(r->table, t->index, r->key, r->row, r->arena);
    for (uint32_t i = 0; i < have.n; i++)
        if (liveness_is_live(have.p[i].live, r->now_s) &&
            bsearch(&have.p[i].form, t->terms, t->n_terms, sizeof *t->terms, bytes_order))
            return true;
    return false;
}

bool index_matcher_has_row(const index_matcher *m, bytes key, const row *r, arena *a)
{
    searched_row searched = {m->table, key, r, m->now_s, a};
    for (const index_test *t = m->tests; t < m->tests + m->n_tests; t++)
        if (index_names_rows(t->index) && passes_test(t, &searched))
            return true;
    return false;
}

bool index_matcher_has_partition(const index_matcher *m, const partition *p, arena *a)
{
    const row any = {.live = {0, NO_TTL, NO_DELETION_TIME}, .deletion = DELETION_NONE};
    searched_row statics = {m->table, p->key, p->static_row, m->now_s, a};
    searched_row keyed = {m->table, p->key, &any, m->now_s, a};
    for (const index_test *t = m->tests; t < m->tests + m->n_tests; t++)
        if (!index_names_rows(t->index) &&
            passes_test(t, t->index->column->kind == COLUMN_STATIC ? &statics : &keyed))
            return true;
    return false;
}

uint64_t index_matcher_analyzed_bytes(const index_matcher *m)
{
    uint64_t n = 0;
    for (const clause_search *c = m->all; c < m->all + m->n; c++)
        n += index_search_analyzed_bytes(&c->search);
    return n;
}
