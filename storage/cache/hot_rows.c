/* hot_rows.c: see hot_rows.h. A key is the table's number and the storage key, and a value is a
 * stamp and the encoded row. */
#include "storage/cache/hot_rows.h"

#include "base/hash.h"

enum {
    PARTITION_COUNTERS = 1 << 14, /* of each table that has hot rows */
    REMOVED_ROWS_MAX = 8,         /* of one write */
    MERGED_BYTES_MAX = 4096,      /* a merge holds the lock of a shard */
    MERGED_CELLS_MAX = 32,        /* a merge decodes them all, however small the write */
    SIZE_SAMPLING = 64,           /* one row in this many counts in its table's hot_bytes */
};

struct hot_rows {
    fifo_cache *rows;
};

typedef struct __attribute__((packed)) stamp {
    uint32_t epoch, partition_writes;
    bool lacks_static; /* the read has asked for the static row too */
} stamp;

struct hot_rows *hot_rows_new(uint64_t capacity, unsigned workers, const fifo_lender *lender)
{
    fifo_cache *rows = fifo_cache_new(capacity, workers);
    if (!rows)
        return NULL;
    fifo_cache_allow_growth(rows, lender);
    struct hot_rows *c = xzalloc(sizeof *c);
    c->rows = rows;
    return c;
}

bool hot_rows_have_grown(const struct hot_rows *c)
{
    return fifo_cache_has_grown(c->rows);
}

struct hot_rows *hot_rows_free(struct hot_rows *c)
{
    if (c)
        fifo_cache_free(c->rows);
    free(c);
    return NULL;
}

uint64_t hot_rows_hash(const uuid *table, bytes partition_key)
{
    return hash_fast(partition_key) + get_be32(table->b) * UINT64_C(0x9e3779b97f4a7c15);
}

void hot_rows_expect(struct hot_rows *c, const uint64_t *hashes, unsigned n)
{
    if (c)
        fifo_cache_expect(c->rows, hashes, n);
}

static uint64_t row_hash(uint64_t partition, bytes clustering)
{
    return bytes_eq(clustering, CLUSTERING_EMPTY) ? partition : partition + hash_fast(clustering);
}

static _Atomic uint32_t *writes_of(const storage_table *t, uint64_t partition)
{
    return &t->partition_writes[partition % PARTITION_COUNTERS];
}

/* ---- reading ---- */

/* Makes the table's writers update the hot row cache from now on, and allocates the counters of
 * partition writes that invalidate cached rows. Several workers may do so at the same time. */
static void tell_writers(storage_table *t)
{
    _Atomic uint32_t *none = NULL, *counters = xzalloc(PARTITION_COUNTERS * sizeof *counters);
    if (!atomic_compare_exchange_strong(&t->partition_writes, &none, counters))
        free(counters);
    for (unsigned i = 0; i < t->n_users; i++)
        atomic_exchange(&t->users[i].has_hot_rows, 1);
    t->has_hot_rows = true;
}

/* A version that has been replaced may lack a memtable with writes from before the ticket. */
bytes hot_rows_get(struct hot_rows *c, hot_read *x)
{
    storage_table *t = x->table;
    const bytes clustering = x->command->slices[0].start;
    const uint64_t partition = hot_rows_hash(&t->id, x->command->key);
    const fifo_key key = {
        arena_join(x->arena, bytes_of(&t->number, sizeof t->number), x->storage_key),
        row_hash(partition, clustering)};
    if (!t->has_hot_rows)
        tell_writers(t);
    x->partition_writes = key.hash == partition ? 0 : *writes_of(t, partition);
    const bytes found = fifo_cache_get(c->rows, key, x->arena, &x->ticket);
    const stamp *s = (const stamp *)found.p;
    if (s && s->epoch == x->version->epoch && s->partition_writes == x->partition_writes &&
        (s->lacks_static || !x->command->with_static))
        return bytes_from(found, sizeof *s);
    if (t->taking_writes == x->version->memtables[0])
        x->key = key;
    return BYTES_NULL;
}

void hot_rows_put(struct hot_rows *c, const hot_read *x, bytes value)
{
    const stamp s = {x->version->epoch, x->partition_writes, x->command->with_static};
    if (!x->key.bytes.p || value.n >= FIFO_CACHE_ITEM_MAX)
        return;
    fifo_cache_put(c->rows, x->key, arena_join(x->arena, bytes_of(&s, sizeof s), value), x->ticket);
    if (x->key.hash % SIZE_SAMPLING == 0)
        x->table->hot_bytes += SIZE_SAMPLING * (x->key.bytes.n + sizeof s + value.n);
}

void hot_rows_forget(struct hot_rows *c, storage_table *t)
{
    if (c && t->hot_bytes)
        fifo_cache_note_dead(c->rows, atomic_exchange(&t->hot_bytes, 0));
}

/* ---- writing ---- */

typedef struct merging {
    bytes row; /* null: the entry is removed */
    memtable_scratch *scratch;
} merging;

static bytes merge_cached(void *arg, bytes cached)
{
    const merging *m = arg;
    arena *a = &m->scratch->arena;
    const bytes old = bytes_from(cached, sizeof(stamp));
    if (!m->row.p || cached.n + m->row.n > MERGED_BYTES_MAX ||
        row_count_items(old) > MERGED_CELLS_MAX ||
        entry_merge(PART_ROW, old, m->row, &(merge_room){a, &m->scratch->merged, NULL}) < 0)
        return BYTES_NULL;
    return arena_join(a, bytes_of(cached.p, sizeof(stamp)), buf_view(&m->scratch->merged));
}

static void change_row(struct hot_rows *c, const hot_write *w, uint64_t partition, bytes clustering,
                       bytes row)
{
    const bytes prefix = w->entries->prefix;
    const size_t n = sizeof w->table->number + prefix.n + 1 + clustering.n;
    uint8_t *key = arena_alloc(&w->scratch->arena, n);
    uint8_t *part =
        put_bytes(put_bytes(key, bytes_of(&w->table->number, sizeof w->table->number)), prefix);
    *part = PART_ROW;
    put_bytes(part + 1, clustering);
    fifo_cache_change(c->rows, (fifo_key){bytes_of(key, n), row_hash(partition, clustering)},
                      merge_cached, &(merging){row, w->scratch});
}

void hot_rows_write(struct hot_rows *c, const hot_write *w)
{
    const entry *first = w->entries->entries.p, *end = first + w->entries->entries.n;
    const uint64_t partition = hot_rows_hash(&w->table->id, w->mutation->key);
    bool is_wide = w->has_failed || end - first > REMOVED_ROWS_MAX;
    for (const entry *e = first; e < end && !is_wide; e++)
        is_wide = e->part != PART_ROW;
    if (is_wide) {
        ++*writes_of(w->table, partition);
        change_row(c, w, partition, CLUSTERING_EMPTY, BYTES_NULL);
        return;
    }
    for (const entry *e = first; e < end; e++)
        change_row(c, w, partition, bytes_from(e->key, 1),
                   end - first == 1 ? e->value : BYTES_NULL);
}
