/* paged_lists.c: see paged_lists.h. */
#include "cql/select/paged_lists.h"

#include <pthread.h>

#include "base/alloc.h"

enum { QUERIES_MAX = 32, LONG_LIST = 128 };

/* An array of strings whose contents lie one after the other, so that it is quick to copy. */
typedef struct packed {
    uint32_t n;
    uint32_t *lengths;
    bytes contents;
} packed;

typedef struct paged_query {
    statement *statement; /* a reference */
    arena arena;
    const bytes *values; /* by marker */
    packed keys, bounds; /* each slice has two bounds */
} paged_query;

struct paged_lists {
    pthread_mutex_t mutex;
    size_t bytes, bytes_max;
    unsigned n;
    paged_query *queries[QUERIES_MAX]; /* the oldest first */
};

_Static_assert(sizeof(clustering_slice) == 2 * sizeof(bytes), "a slice is packed as two strings");

static size_t length_of_all(const bytes *strings, size_t n)
{
    size_t length = 0;
    for (size_t i = 0; i < n; i++)
        length += strings[i].n;
    return length;
}

static packed pack(const bytes *strings, uint32_t n, arena *a)
{
    const size_t length = length_of_all(strings, n);
    uint8_t *at = arena_alloc(a, length);
    const packed p = {n, arena_alloc(a, n * sizeof *p.lengths), bytes_of(at, length)};
    for (uint32_t i = 0; i < n; i++) {
        p.lengths[i] = (uint32_t)strings[i].n;
        at = mempcpy(at, strings[i].p, strings[i].n);
    }
    return p;
}

/* Copies a packed array into the arena. Returns NULL for an empty array. */
static bytes *unpack(const packed *p, arena *a)
{
    if (!p->n)
        return NULL;
    bytes *strings = arena_alloc(a, p->n * sizeof *strings);
    const uint8_t *at = arena_copy(a, p->contents).p;
    for (uint32_t i = 0; i < p->n; at += p->lengths[i++])
        strings[i] = bytes_of(at, p->lengths[i]);
    return strings;
}

/* ---- one query ---- */

static paged_query *paged_query_new(const selection *s)
{
    const exec *x = s->x;
    paged_query *q = xzalloc(sizeof *q);
    q->statement = statement_ref((statement *)x->s);
    arena_init_shared(&q->arena, 4096);
    bytes *values = arena_array(&q->arena, bytes, x->n_values);
    for (unsigned i = 0; i < x->n_values; i++)
        values[i] = x->values[i].n ? arena_copy(&q->arena, x->values[i]) : x->values[i];
    q->values = values;
    q->keys = pack(s->at.keys, s->at.n_keys, &q->arena);
    q->bounds = pack((const bytes *)s->cmd.slices, 2 * s->cmd.n_slices, &q->arena);
    return q;
}

static void paged_query_free(paged_query *q)
{
    statement_unref(q->statement);
    arena_done(&q->arena);
    free(q);
}

static size_t size_of_query(const paged_query *q)
{
    return q->arena.used + q->statement->arena.used;
}

static bool is_same_value(bytes a, bytes b)
{
    return bytes_eq(a, b) && !a.p == !b.p && bytes_is_unset(a) == bytes_is_unset(b);
}

static bool is_same_query(const paged_query *q, const exec *x)
{
    bool is_same = q->statement == x->s;
    for (unsigned i = 0; i < x->n_values && is_same; i++)
        is_same = is_same_value(q->values[i], x->values[i]);
    return is_same;
}

/* Whether the term's value depends only on the bound values. A function may return another value
 * each time. */
static bool is_fixed_term(const term *t)
{
    bool is_fixed = !t || (t->kind != TERM_CALL && t->kind != TERM_USER_CALL);
    for (unsigned i = 0; t && i < t->n_items && is_fixed; i++)
        is_fixed = is_fixed_term(t->items[i]);
    return is_fixed;
}

static bool are_fixed(const restriction *const *all, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        for (unsigned k = 0; !all[i]->list && k < all[i]->n_values; k++)
            if (!is_fixed_term(all[i]->values[k]))
                return false;
    return true;
}

static bool is_worth_keeping(const selection *s)
{
    const restrictions *w = &s->p->where;
    return s->at.n_keys + s->cmd.n_slices >= LONG_LIST && s->x->s->select == s->p &&
           are_fixed(w->key, w->key_complete ? w->table->n_partition : 0) &&
           are_fixed(w->prefix, w->n_prefix) && are_fixed(w->bounds, w->n_bounds) &&
           is_fixed_term(w->token_from) && is_fixed_term(w->token_to);
}

/* ---- all queries ---- */

static void drop_query(paged_lists *all, unsigned i)
{
    all->bytes -= size_of_query(all->queries[i]);
    paged_query_free(all->queries[i]);
    memmove(all->queries + i, all->queries + i + 1, (--all->n - i) * sizeof *all->queries);
}

/* Drops the saved lists of x's query, and of the queries that would keep an outdated schema in
 * memory. */
static void drop_outdated(paged_lists *all, const exec *x)
{
    for (unsigned i = all->n; i-- > 0;)
        if (is_same_query(all->queries[i], x) || all->queries[i]->statement->schema != x->s->schema)
            drop_query(all, i);
}

paged_lists *paged_lists_new(size_t bytes_max)
{
    paged_lists *all = xzalloc(sizeof *all);
    pthread_mutex_init(&all->mutex, NULL);
    all->bytes_max = bytes_max;
    return all;
}

paged_lists *paged_lists_free(paged_lists *all)
{
    while (all->n)
        drop_query(all, all->n - 1);
    pthread_mutex_destroy(&all->mutex);
    free(all);
    return NULL;
}

statement *paged_lists_statement(paged_lists *all, const char *keyspace, bytes text)
{
    statement *found = NULL;
    if (text.n < LONG_LIST)
        return NULL;
    pthread_mutex_lock(&all->mutex);
    for (unsigned i = 0; i < all->n && !found; i++) {
        statement *s = all->queries[i]->statement;
        if (bytes_eq(s->ast->text, text) && !strcmp(s->keyspace, keyspace))
            found = statement_ref(s);
    }
    pthread_mutex_unlock(&all->mutex);
    return found;
}

bool paged_lists_load(selection *s)
{
    paged_lists *all = s->x->q->paged;
    const paged_query *found = NULL;
    if (!s->x->query->paging_state.p)
        return false;
    pthread_mutex_lock(&all->mutex);
    for (unsigned i = 0; i < all->n && !found; i++)
        found = is_same_query(all->queries[i], s->x) ? all->queries[i] : NULL;
    if (found) {
        s->at.n_keys = found->keys.n;
        s->at.keys = unpack(&found->keys, s->x->rq.arena);
        s->cmd.n_slices = found->bounds.n / 2;
        s->cmd.slices = (const clustering_slice *)unpack(&found->bounds, s->x->rq.arena);
    }
    pthread_mutex_unlock(&all->mutex);
    return found != NULL;
}

void paged_lists_keep(const selection *s)
{
    paged_lists *all = s->x->q->paged;
    if (!is_worth_keeping(s))
        return;
    paged_query *q = paged_query_new(s);
    const size_t size = size_of_query(q);
    if (size > all->bytes_max) {
        paged_query_free(q);
        return;
    }
    pthread_mutex_lock(&all->mutex);
    drop_outdated(all, s->x);
    while (all->n == QUERIES_MAX || all->bytes + size > all->bytes_max)
        drop_query(all, 0);
    all->queries[all->n++] = q;
    all->bytes += size;
    pthread_mutex_unlock(&all->mutex);
}

void paged_lists_forget(const selection *s)
{
    paged_lists *all = s->x->q->paged;
    pthread_mutex_lock(&all->mutex);
    drop_outdated(all, s->x);
    pthread_mutex_unlock(&all->mutex);
}
