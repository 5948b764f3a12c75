/* piece_indexer.h: an index for tests. It cuts the values of one column into terms of one size, and
 * ignores a shorter rest.
 *
 * Owner: its declarer keeps the first reference, so it must outlive the storage.
 */
#pragma once
#include "storage/index/index.h"

typedef struct piece_indexer {
    indexer base;
    column_id column;
    size_t term_bytes;
} piece_indexer;

static inline term_list piece_indexer_terms(const indexer *base, bytes prefix, const row *r,
                                            arena *a)
{
    (void)prefix;
    const piece_indexer *x = (const piece_indexer *)base;
    term_list terms = {0};
    for (const cell *c = r->cells; c < r->cells + r->n_cells; c++)
        for (size_t at = 0; c->column == x->column && at + x->term_bytes <= c->value.n;
             at += x->term_bytes) {
            terms.p = arena_grow(a, terms.p, terms.n, sizeof *terms.p);
            terms.p[terms.n++] = bytes_of(c->value.p + at, x->term_bytes);
        }
    return terms;
}

/* An initializer. The column is the definition. */
#define PIECE_INDEXER(number, column, term_bytes)                                                  \
    {                                                                                              \
        {{1, (number), (column), "pieces"}, true, piece_indexer_terms}, (column), (term_bytes)     \
    }

/* What a lookup must find, written down without the product's code. */
static inline bool search_takes_term(const term_search *s, bytes term)
{
    if (s->match != TERM_RANGE)
        return s->match == TERM_ANY || bytes_eq(term, s->from);
    return bytes_cmp(term, s->from) >= 0 && (!s->to.p || bytes_cmp(term, s->to) < 0) &&
           (!s->accepts || s->accepts(s->arg, term, NULL));
}

/* For term_search.accepts. */
static inline bool accept_most_terms(const term_search *search, bytes term, arena *scratch)
{
    (void)search, (void)scratch;
    return !term.n || term.p[term.n - 1] % 8 != 3;
}
