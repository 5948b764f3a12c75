/* token_ring.c: see token_ring.h. */
#include "gossip/token_ring.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "model/key.h"

enum { FIRST_STEP = 64 }; /* tokens */

/* ---- the tokens of one endpoint ---- */

token_list *token_list_new(const bytes *tokens, unsigned n)
{
    size_t size = sizeof(token_list) + n * sizeof *tokens;
    for (unsigned i = 0; i < n; i++)
        size += tokens[i].n;
    token_list *l = xmalloc(size);
    uint8_t *at = (uint8_t *)&l->tokens[n];
    atomic_init(&l->refs, 1);
    l->n = n;
    for (unsigned i = 0; i < n; i++) {
        l->tokens[i] = bytes_of(at, tokens[i].n);
        memcpy(at, tokens[i].p, tokens[i].n);
        at += tokens[i].n;
    }
    qsort(l->tokens, n, sizeof *l->tokens, bytes_order);
    return l;
}

token_list *token_list_ref(token_list *l)
{
    atomic_fetch_add_explicit(&l->refs, 1, memory_order_relaxed);
    return l;
}

token_list *token_list_unref(token_list *l)
{
    if (l && atomic_fetch_sub_explicit(&l->refs, 1, memory_order_acq_rel) == 1)
        free(l);
    return NULL;
}

/* ---- the tokens of all endpoints ---- */

typedef struct sort_entry {
    uint64_t head;
    ring_token token;
} sort_entry;

static int by_token(const void *a, const void *b)
{
    const sort_entry *x = a, *y = b;
    if (x->head != y->head)
        return x->head < y->head ? -1 : 1;
    return bytes_cmp(x->token.token, y->token.token);
}

static void fill(token_ring *t)
{
    unsigned n = 0;
    sort_entry *all = xmalloc((t->n + 1) * sizeof *all);
    for (unsigned i = 0; i < t->n_lists; i++)
        for (unsigned k = 0; t->lists[i] && k < t->lists[i]->n; k++) {
            bytes token = t->lists[i]->tokens[k];
            all[n++] = (sort_entry){key_head(token, 0), {token, (uint16_t)i}};
        }
    qsort(all, n, sizeof *all, by_token);
    for (unsigned i = 0; i < n; i++) {
        t->heads[i] = all[i].head;
        t->tokens[i] = all[i].token;
    }
    free(all);
}

token_ring *token_ring_new(token_list *const *lists, unsigned n)
{
    token_ring *t = xzalloc(sizeof *t + n * sizeof *lists);
    atomic_init(&t->refs, 1);
    t->n_lists = n;
    for (unsigned i = 0; i < n; i++) {
        t->lists[i] = lists[i] ? token_list_ref(lists[i]) : NULL;
        t->n += lists[i] ? lists[i]->n : 0;
    }
    t->tokens = xmalloc((t->n + 1) * sizeof *t->tokens);
    t->heads = xmalloc((t->n + 1) * sizeof *t->heads);
    fill(t);
    return t;
}

token_ring *token_ring_ref(token_ring *t)
{
    atomic_fetch_add_explicit(&t->refs, 1, memory_order_relaxed);
    return t;
}

token_ring *token_ring_unref(token_ring *t)
{
    if (atomic_fetch_sub_explicit(&t->refs, 1, memory_order_acq_rel) != 1)
        return NULL;
    for (unsigned i = 0; i < t->n_lists; i++)
        token_list_unref(t->lists[i]);
    free(t->tokens);
    free(t->heads);
    free(t);
    return NULL;
}

bool token_ring_has_lists(const token_ring *t, token_list *const *lists, unsigned n)
{
    return t->n_lists == n && !memcmp(t->lists, lists, n * sizeof *lists);
}

/* ---- searching ---- */

typedef struct search_key {
    uint64_t head;
    bytes token;
} search_key;

static bool is_before(const token_ring *t, unsigned i, const search_key *w)
{
    return t->heads[i] < w->head ||
           (t->heads[i] == w->head && bytes_cmp(t->tokens[i].token, w->token) < 0);
}

/* Tokens are usually spread evenly, so the search starts at the interpolated position and widens
 * from there. This touches little memory. */
unsigned token_ring_find(const token_ring *t, bytes token)
{
    search_key w = {key_head(token, 0), token};
    unsigned guess = (unsigned)((unsigned __int128)w.head * t->n >> 64), lo = guess, hi = guess;
    for (unsigned step = FIRST_STEP; lo > 0 && !is_before(t, lo - 1, &w); step *= 2)
        lo = lo > step ? lo - step : 0;
    for (unsigned step = FIRST_STEP; hi < t->n && is_before(t, hi, &w); step *= 2)
        hi = t->n - hi > step ? hi + step : t->n;
    while (lo < hi) {
        unsigned mid = lo + (hi - lo) / 2;
        if (is_before(t, mid, &w))
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo;
}
