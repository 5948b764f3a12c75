/* memtable_terms.c: the index entries of a memtable. See memtable.h. */
#include "storage/memtable/memtable.h"

/* Each entry repeats its row's key, so a mutation's entries can be far larger than it is. They may
 * take ALLOWED_BYTES plus ALLOWED_FACTOR times its size. */
enum { ALLOWED_BYTES = 4 << 20, ALLOWED_FACTOR = 16, ENTRY_OVERHEAD = 48 };

typedef struct stripe_index {
    indexer *by; /* a reference */
    btree entries;
    bool is_complete; /* it has the terms of all rows of the stripe */
    uint64_t removals;
} stripe_index;

struct stripe_indexes {
    stripe_index *p;
    unsigned n;
};

static struct stripe_indexes *indexes_of(const memtable *m, const memtable_stripe *s)
{
    return &m->indexes[s - m->stripes];
}

/* The stripe's lock is held. NULL: the stripe lacks the index, or some of its terms. */
static stripe_index *find_complete(const memtable *m, const memtable_stripe *s,
                                   const storage_index *index)
{
    const struct stripe_indexes *all = s->is_indexed ? indexes_of(m, s) : NULL;
    for (unsigned i = 0; all && i < all->n; i++)
        if (all->p[i].by->base.number == index->number &&
            all->p[i].by->base.definition == index->definition)
            return all->p[i].is_complete ? &all->p[i] : NULL;
    return NULL;
}

/* ---- the list of indexes ---- */

static void release_indexes(struct stripe_indexes all)
{
    for (unsigned i = 0; i < all.n; i++)
        storage_index_unref(&all.p[i].by->base);
    free(all.p);
}

static void set_stripe(memtable *m, memtable_stripe *s, indexer *const *by, unsigned n)
{
    struct stripe_indexes fresh = {xzalloc((n + 1) * sizeof *fresh.p), n};
    pthread_mutex_lock(&s->lock);
    for (unsigned i = 0; i < n; i++) {
        const stripe_index *known = find_complete(m, s, &by[i]->base);
        fresh.p[i] = known ? *known : (stripe_index){.is_complete = !s->partitions.root};
        fresh.p[i].by = by[i];
        storage_index_ref(&by[i]->base);
    }
    struct stripe_indexes old = *indexes_of(m, s);
    *indexes_of(m, s) = fresh;
    s->is_indexed = n > 0;
    pthread_mutex_unlock(&s->lock);
    release_indexes(old);
}

void memtable_set_indexers(memtable *m, indexer *const *by, unsigned n)
{
    if (n && !m->indexes)
        m->indexes = xzalloc(m->n_stripes * sizeof *m->indexes);
    for (unsigned i = 0; m->indexes && i < m->n_stripes; i++)
        set_stripe(m, &m->stripes[i], by, n);
}

void memtable_free_indexes(memtable *m)
{
    for (unsigned i = 0; m->indexes && i < m->n_stripes; i++)
        release_indexes(m->indexes[i]);
    free(m->indexes);
}

bool memtable_is_indexed_by(memtable *m, const storage_index *index)
{
    bool is_complete = true;
    for (memtable_stripe *s = m->stripes; s < m->stripes + m->n_stripes && is_complete; s++) {
        pthread_mutex_lock(&s->lock);
        is_complete = find_complete(m, s, index);
        pthread_mutex_unlock(&s->lock);
    }
    return is_complete;
}

/* ---- writes ---- */

typedef struct term_writer {
    bytes prefix;
    arena *memory;
    memtable_scratch *scratch;
    size_t allowed; /* bytes for further entries */
} term_writer;

/* False: the entries would take more than is allowed. */
static bool put_terms(term_writer *w, stripe_index *to, const row *r, bytes rest)
{
    buf *key = &w->scratch->merged;
    term_list terms = to->by->terms(to->by, w->prefix, r, &w->scratch->arena);
    for (uint32_t i = 0; i < terms.n; i++) {
        key->n = 0;
        buf_bytes(key, terms.p[i]);
        buf_bytes(key, w->prefix);
        buf_bytes(key, rest);
        if (key->n + ENTRY_OVERHEAD > w->allowed)
            return false;
        w->allowed -= key->n + ENTRY_OVERHEAD;
        btree_entry *e = btree_insert(&to->entries, w->memory, buf_view(key));
        if (e->value_size != terms.p[i].n) /* queries read an existing entry without the lock */
            e->value_size = (uint32_t)terms.p[i].n;
    }
    return true;
}

void memtable_put_terms(memtable *m, memtable_stripe *s, const entry_list *l, memtable_scratch *x)
{
    const struct stripe_indexes *all = indexes_of(m, s);
    term_writer w = {l->prefix, &m->streams[x->stream].arena, x, ALLOWED_BYTES};
    for (const entry *n = l->entries.p; n < l->entries.p + l->entries.n; n++) {
        row r;
        if (n->part != PART_ROW && n->part != PART_STATIC)
            continue;
        bool is_decoded = entry_decode_row(n->key, n->value, &x->arena, &r, NULL) == 0;
        w.allowed += ALLOWED_FACTOR * (n->key.n + n->value.n);
        for (stripe_index *to = all->p; to < all->p + all->n; to++)
            to->is_complete = to->is_complete && is_decoded && put_terms(&w, to, &r, n->key);
    }
}

/* ---- reads ---- */

bool memtable_list_terms(memtable *m, const storage_index *index, term_batch *b)
{
    memtable_stripe *s = &m->stripes[b->stripe];
    pthread_mutex_lock(&s->lock);
    const stripe_index *x = find_complete(m, s, index);
    bool is_empty = !s->partitions.root;
    b->n = x ? btree_forward(&x->entries, b->from, b->is_after, b->entries, b->wanted) : 0;
    b->removals = x ? x->removals : 0;
    pthread_mutex_unlock(&s->lock);
    return x || is_empty;
}

void memtable_forget_term(memtable *m, const storage_index *index, const btree_entry *e,
                          partition_moment checked)
{
    memtable_stripe *s = memtable_stripe_of(m, checked.prefix);
    pthread_mutex_lock(&s->lock);
    stripe_index *x = find_complete(m, s, index);
    if (x && memtable_moment(m, checked.prefix) == checked.moment) {
        btree_remove(&x->entries, btree_key(e));
        x->removals++;
    }
    pthread_mutex_unlock(&s->lock);
}
