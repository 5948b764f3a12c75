/* memtable.c: see memtable.h. */
#include "storage/memtable/memtable.h"

#include "base/cache/slabs.h"
#include "base/must.h"

enum { MAGIC = 0x4d454d54, FIRST_CHUNK = 2048 };
enum { AHEAD_BYTES = 256 }; /* of free memory are asked for before they are written */

memtable *memtable_new(unsigned n_stripes, unsigned n_streams, memtable_budget *budget)
{
    memtable *m = xzalloc_apart(sizeof *m + n_stripes * sizeof *m->stripes);
    m->magic = MAGIC;
    m->refs = 1;
    m->budget = budget;
    m->min_timestamp = INT64_MAX;
    m->max_timestamp = NO_TIMESTAMP;
    m->n_stripes = n_stripes;
    m->n_streams = n_streams;
    m->streams = xzalloc_apart(n_streams * sizeof *m->streams);
    for (unsigned i = 0; i < n_stripes; i++)
        short_mutex_init(&m->stripes[i].lock);
    for (unsigned i = 0; i < n_streams; i++) {
        arena_init_chunks(&m->streams[i].arena, FIRST_CHUNK, SLAB_BLOCK);
        arena_share(&m->streams[i].arena);
        m->streams[i].arena.slabs = budget->slabs;
    }
    return m;
}

memtable *memtable_ref(memtable *m)
{
    atomic_fetch_add_explicit(&m->refs, 1, memory_order_relaxed);
    return m;
}

memtable *memtable_unref(memtable *m)
{
    if (!m || atomic_fetch_sub_explicit(&m->refs, 1, memory_order_acq_rel) != 1)
        return NULL;
    must_be(m, MAGIC);
    for (unsigned i = 0; i < m->n_stripes; i++)
        pthread_mutex_destroy(&m->stripes[i].lock);
    for (unsigned i = 0; i < m->n_streams; i++)
        arena_done(&m->streams[i].arena);
    memtable_free_indexes(m);
    memtable_set_written(m, 0);
    if (m->sealed)
        atomic_fetch_sub(&m->budget->sealed, m->bytes);
    atomic_fetch_sub(&m->budget->used, m->bytes);
    top_partitions_done(&m->top);
    free(m->streams);
    free(m->positions);
    m->magic = 0;
    free(m);
    return NULL;
}

bool memtable_is_empty(const memtable *m)
{
    return atomic_load_explicit(&m->bytes, memory_order_acquire) == 0;
}

memtable_counts memtable_count(memtable *m)
{
    memtable_counts n = {0};
    for (unsigned i = 0; i < m->n_stripes; i++) {
        pthread_mutex_lock(&m->stripes[i].lock);
        n.rows += m->stripes[i].entries;
        n.partitions += m->stripes[i].n_partitions;
        pthread_mutex_unlock(&m->stripes[i].lock);
    }
    return n;
}

int64_t memtable_min_timestamp(const memtable *m)
{
    return atomic_load(&m->min_timestamp);
}

int64_t memtable_max_timestamp(const memtable *m)
{
    return atomic_load(&m->max_timestamp);
}

/* The maximum is rounded up, or every write would take its cache line from the other workers. */
static void memtable_note_timestamp(memtable *m, int64_t timestamp)
{
    enum { ROUNDING = (1 << 20) - 1 };
    int64_t known = atomic_load_explicit(&m->min_timestamp, memory_order_relaxed);
    while (timestamp < known && !atomic_compare_exchange_weak(&m->min_timestamp, &known, timestamp))
        ;
    known = atomic_load_explicit(&m->max_timestamp, memory_order_relaxed);
    while (timestamp > known &&
           !atomic_compare_exchange_weak(&m->max_timestamp, &known, timestamp | ROUNDING))
        ;
}

/* By both ends of the prefix: the token, if there is one, and the end of the key. */
static unsigned counter_index(bytes prefix)
{
    bytes end = prefix.n > 8 ? bytes_of(prefix.p + prefix.n - 8, 8) : BYTES_EMPTY;
    uint64_t x = (key_head(prefix, 0) ^ key_head(end, 0) >> 16) * 0x9e3779b97f4a7c15;
    return (unsigned)(x >> 32) % MEMTABLE_COUNTERS;
}

static _Atomic uint32_t *counter_of(memtable *m, bytes prefix)
{
    return &memtable_stripe_of(m, prefix)->puts[counter_index(prefix)];
}

uint32_t memtable_moment(memtable *m, bytes prefix)
{
    return atomic_load_explicit(counter_of(m, prefix), memory_order_relaxed);
}

const uint32_t *memtable_moments(memtable *m, arena *a)
{
    uint32_t *all = arena_alloc(a, sizeof *all * MEMTABLE_COUNTERS * m->n_stripes), *at = all;
    for (unsigned i = 0; i < m->n_stripes; i++)
        for (unsigned k = 0; k < MEMTABLE_COUNTERS; k++)
            *at++ = atomic_load_explicit(&m->stripes[i].puts[k], memory_order_relaxed);
    return all;
}

bool memtable_moved_on(memtable *m, const uint32_t *moments, bytes prefix)
{
    const memtable_stripe *s = memtable_stripe_of(m, prefix);
    unsigned k = counter_index(prefix);
    return moments[(s - m->stripes) * MEMTABLE_COUNTERS + k] !=
           atomic_load_explicit(&s->puts[k], memory_order_relaxed);
}

static uint8_t part_flag(uint8_t part)
{
    return part == PART_DELETION ? MEMTABLE_HAS_DELETIONS
           : part == PART_RANGE  ? MEMTABLE_HAS_RANGES
           : part == PART_STATIC ? MEMTABLE_HAS_STATICS
                                 : 0;
}

static inline int put_value(const memtable_place *to, const entry *n, const merge_room *room)
{
    __builtin_prefetch(to->memory->at + AHEAD_BYTES, 1);
    btree_entry *e = btree_insert(to->partition, to->memory, n->key);
    to->stripe->entries += !e->value;
    return fragments_put(e, n, to->memory, room);
}

/* Puts what is not a row: a range tombstone, the partition's deletion or its static row. */
static int put_prelude(const memtable_place *to, const entry *n, const merge_room *room)
{
    if (n->part == PART_RANGE)
        return memtable_put_range(to, n, room->arena, room->err);
    range_tombstone all = {BYTES_EMPTY, BYTES_LIT("\xff")};
    int r = put_value(to, n, room);
    if (r == 0 && n->part == PART_DELETION && deletion_decode(n->value, &all.deletion) == 0)
        memtable_remove_covered(to, &all, room->arena);
    return r;
}

/* An insertion takes its leaf away from other cores: not while partitions are there already. */
static btree_entry *partition_to_write(memtable_stripe *s, arena *memory, bytes prefix)
{
    btree_entry *p = s->was_there ? btree_find(&s->partitions, prefix) : NULL;
    if (!p)
        p = btree_insert(&s->partitions, memory, prefix);
    s->was_there = p->below.root;
    s->n_partitions += !s->was_there;
    return p;
}

static int put_entries(memtable_stripe *s, arena *memory, const entry_list *l,
                       const merge_room *merging)
{
    btree_entry *partition = partition_to_write(s, memory, l->prefix);
    const memtable_place to = {s, &partition->below, memory};
    int r = 0;
    for (const entry *n = l->entries.p; n < l->entries.p + l->entries.n && r == 0; n++) {
        if (n->part != PART_ROW)
            partition->holds |= part_flag(n->part);
        r = n->part == PART_ROW ? put_value(&to, n, merging) : put_prelude(&to, n, merging);
    }
    return r;
}

int memtable_begin_put(memtable *m, const entry_list *l, memtable_scratch *x, err_info *err)
{
    must(!m->sealed && x->stream < m->n_streams);
    if (l->entries.n == 0)
        return 0;
    memtable_stripe *s = memtable_stripe_of(m, l->prefix);
    _Atomic uint32_t *puts = counter_of(m, l->prefix);
    arena *memory = &m->streams[x->stream].arena;
    if (memory->at)
        prefetch_to_write(memory->at, AHEAD_BYTES); /* while the tree is searched */
    memtable_note_timestamp(m, l->min_timestamp);
    size_t before = memory->used;
    pthread_mutex_lock(&s->lock);
    atomic_store_explicit(puts, atomic_load_explicit(puts, memory_order_relaxed) + 1,
                          memory_order_relaxed);
    int r = put_entries(s, memory, l, &(merge_room){&x->arena, &x->merged, err});
    if (__builtin_expect(s->is_indexed, 0))
        memtable_put_terms(m, s, l, x);
    size_t grown = memory->used - before;
    if (grown) { /* within the lock: whoever finds this there finds it counted */
        atomic_fetch_add_explicit(&m->bytes, grown, memory_order_release);
        atomic_fetch_add_explicit(&m->budget->used, grown, memory_order_relaxed);
        atomic_fetch_add_explicit(&m->budget->allocated, grown, memory_order_relaxed);
    }
    return r;
}

void memtable_end_put(memtable *m, const entry_list *l, memtable_scratch *x)
{
    if (l->entries.n)
        pthread_mutex_unlock(&memtable_stripe_of(m, l->prefix)->lock);
    if (__builtin_expect(x->merged.cap > SCRATCH_KEPT_MAX, 0))
        buf_done(&x->merged);
}

void memtable_expect(memtable *m, bytes prefix)
{
    __builtin_prefetch(&memtable_stripe_of(m, prefix)->lock, 1);
    __builtin_prefetch(counter_of(m, prefix), 1);
}

void memtable_scratch_init(memtable_scratch *x, unsigned stream)
{
    *x = (memtable_scratch){.stream = stream};
    arena_init_shared(&x->arena, 4096);
}

void memtable_scratch_done(memtable_scratch *x)
{
    entry_list_done(&x->entries);
    arena_done(&x->arena);
    buf_done(&x->merged);
}

int memtable_apply(memtable *m, partitioner p, const mutation *x, memtable_scratch *scratch,
                   err_info *err)
{
    entry_list_fill(&scratch->entries, p, x);
    int r = memtable_begin_put(m, &scratch->entries, scratch, err);
    memtable_end_put(m, &scratch->entries, scratch);
    entry_list_trim(&scratch->entries);
    return r;
}

void memtable_seal(memtable *m)
{
    must(!m->sealed && atomic_load(&m->writers) == 0);
    m->sealed = true;
    atomic_fetch_add(&m->budget->sealed, m->bytes);
}

void memtable_set_written(memtable *m, size_t bytes)
{
    must(bytes <= m->bytes);
    must(m->sealed || bytes == 0);
    atomic_fetch_add(&m->budget->written, (uint64_t)bytes - m->written);
    m->written = bytes;
}

int memtable_get(memtable *m, bytes prefix, bytes rest, const memtable_answer *ret, err_info *err)
{
    memtable_stripe *s = memtable_stripe_of(m, prefix);
    pthread_mutex_lock(&s->lock);
    const btree_entry *partition = btree_find(&s->partitions, prefix);
    const btree_entry *t = partition ? btree_find(&partition->below, rest) : NULL;
    fragments f = t ? fragments_of(t) : (fragments){0};
    if (ret->parts)
        *ret->parts = partition ? partition->holds : 0;
    pthread_mutex_unlock(&s->lock);
    return fragments_merge(f, ret->arena, ret->value, err);
}

bool memtable_has_partition(memtable *m, bytes prefix)
{
    memtable_stripe *s = memtable_stripe_of(m, prefix);
    pthread_mutex_lock(&s->lock);
    bool found = btree_find(&s->partitions, prefix);
    pthread_mutex_unlock(&s->lock);
    return found;
}

static void copy_entry(const btree_entry *from, btree *to, memtable *into)
{
    btree_entry *copy = btree_insert(to, &into->streams[0].arena, btree_key(from));
    copy->value = from->value;
    copy->value_size = from->value_size;
    copy->in_parts = from->in_parts;
    into->stripes[0].entries++;
}

static void copy_window(const btree *from, btree *to, memtable *into, memtable_window *w)
{
    btree_entry *found[MEMTABLE_BATCH];
    bytes at = w->backward ? w->to : w->from;
    for (size_t copied = 0, n = MEMTABLE_BATCH; n;) {
        n = w->backward ? btree_backward(from, at, found, MEMTABLE_BATCH)
                        : btree_forward(from, at, copied > 0, found, MEMTABLE_BATCH);
        for (size_t i = 0; i < n; i++) {
            bytes key = btree_key(found[i]);
            if (bytes_cmp(key, w->from) < 0 || bytes_cmp(key, w->to) >= 0)
                return;
            if (copied++ == w->rows_max) {
                *(w->backward ? &w->from : &w->to) = w->backward ? at : key;
                return;
            }
            copy_entry(found[i], to, into);
            at = key;
        }
    }
}

static void copy_entries(const btree_entry *from, memtable *into, memtable_window *rows)
{
    static const uint8_t first_row = PART_ROW;
    memtable_window prelude = {BYTES_EMPTY, bytes_of(&first_row, 1), false, SIZE_MAX};
    btree_entry *partition =
        btree_insert(&into->stripes[0].partitions, &into->streams[0].arena, btree_key(from));
    partition->holds = from->holds;
    copy_window(&from->below, &partition->below, into, &prelude);
    copy_window(&from->below, &partition->below, into, rows);
    if (!partition->below.root) /* cursors expect an entry in every partition */
        btree_remove(&into->stripes[0].partitions, btree_key(from));
}

memtable *memtable_copy_window(memtable *m, bytes prefix, memtable_window *window)
{
    static memtable_budget nobodys;
    must(window->rows_max > 0);
    memtable *copy = memtable_new(1, 1, &nobodys);
    memtable_stripe *from = memtable_stripe_of(m, prefix);
    pthread_mutex_lock(&from->lock);
    const btree_entry *partition = btree_find(&from->partitions, prefix);
    if (partition)
        copy_entries(partition, copy, window);
    pthread_mutex_unlock(&from->lock);
    copy->bytes = copy->streams[0].arena.used;
    atomic_fetch_add(&nobodys.used, copy->bytes);
    return copy;
}
