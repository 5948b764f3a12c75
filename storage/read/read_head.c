/* read_head.c: a read looks for the head of its partition in the row cache, and makes it where it
 * may be of use again. See cache/head.h, also for why it is never wrong. */
#include "storage/read/read_internal.h"

enum { RANGES_MAX = 64 }; /* every read decodes them */

/* ---- does it say what the files of this version say? ---- */

static bool co_fn fits(const reading *r, const head *h, bytes prefix)
{
    const table_version *v = r->version;
    uint32_t n = 0;
    if (atomic_load_explicit(&h->fits, memory_order_relaxed) == v->files)
        return true;
    for (unsigned i = 0; i < v->n_sstables; i++) {
        if (!read_file_may_hold(r, i, prefix))
            continue;
        if (n == h->n_files || h->files[n++] != sstable_generation(v->sstables[i]))
            return false;
    }
    if (n != h->n_files)
        return false;
    atomic_store_explicit(&((head *)h)->fits, v->files, memory_order_relaxed);
    return true;
}

/* ---- making one ---- */

typedef struct making {
    reading *reading;
    scan scan;
    buf content;
    vec(uint32_t) edges;
    vec(uint64_t) files;
    uint32_t ranges, live_rows;
    arena room;
} making;

static bool inside(const making *m, bytes prefix)
{
    bytes key = m->scan.key;
    return m->scan.valid && key.n > prefix.n && memcmp(key.p, prefix.p, prefix.n) == 0;
}

static int head_take_entry(making *m, uint8_t part)
{
    int result = 0;
    row x;
    if (part == PART_ROW) {
        result = row_decode(m->scan.value, &m->room, &x, NULL);
        m->live_rows += result == 0 && row_is_live(&x, m->reading->command->now_s);
        arena_reset(&m->room);
    }
    m->ranges += part == PART_RANGE;
    buf_bytes(&m->content, m->scan.key);
    vec_push(&m->edges, (uint32_t)m->content.n);
    buf_bytes(&m->content, m->scan.value);
    vec_push(&m->edges, (uint32_t)m->content.n);
    return result;
}

/* Extends the scan to the SSTables that have only rows of the partition, once the scan has passed
 * the partition's prelude (its deletions and static row). */
static int co_fn reach_rows(making *m, bytes prefix)
{
    if (m->scan.rows.from.p || (inside(m, prefix) && m->scan.key.p[prefix.n] != PART_ROW))
        return 0;
    key_range rows = {read_key(m->reading, prefix, PART_ROW, BYTES_EMPTY),
                      read_key(m->reading, prefix, PART_ROW + 1, BYTES_EMPTY)};
    return scan_seek_rows(&m->scan, rows, false, NULL);
}

/* Takes the entries up to one row more than are wanted: so a read of that many knows that there are
 * more. True: that was all of the partition. */
static bool co_fn take_entries(making *m, bytes prefix, uint32_t rows, size_t max)
{
    uint8_t part = 0;
    int result = scan_seek_partition(
        &m->scan, prefix, SSTABLE_HAS_DELETIONS | SSTABLE_HAS_RANGES | SSTABLE_HAS_STATICS, NULL);
    if (result == 0)
        result = reach_rows(m, prefix);
    while (result == 0 && inside(m, prefix) && m->live_rows <= rows && m->ranges <= RANGES_MAX &&
           m->content.n + m->scan.key.n + m->scan.value.n <= max) {
        part = m->scan.key.p[prefix.n];
        result = head_take_entry(m, part);
        if (result == 0)
            result = scan_next(&m->scan, NULL);
        if (result == 0)
            result = reach_rows(m, prefix);
    }
    if (result == 0 && !inside(m, prefix))
        return true;
    if (result < 0 || part != PART_ROW) /* of no use, which is worth remembering */
        m->edges.n = 1;
    return false;
}

static const head *head_finish(const making *m, bytes key, bool whole)
{
    head_parts p = {.key = key,
                    .content = bytes_of(m->content.p, m->edges.p[m->edges.n - 1]),
                    .edges = m->edges.p,
                    .files = m->files.p,
                    .n = (uint32_t)(m->edges.n / 2),
                    .live_rows = m->live_rows,
                    .n_files = (uint32_t)m->files.n,
                    .fits = m->reading->version->files,
                    .whole = whole};
    return head_new(&p);
}

static const head *co_fn head_make(reading *r, bytes key, bytes prefix, uint32_t rows)
{
    const table_version *v = r->version;
    lru_cache *c = r->storage->caches[CACHE_ROWS];
    making m = {.reading = r};
    scan_init(&m.scan, r->command->partitioner, r->arena);
    arena_init(&m.room, 4096);
    vec_push(&m.edges, 0);
    for (unsigned i = 0; i < v->n_sstables; i++)
        if (read_file_may_hold(r, i, prefix)) {
            scan_add_sstable(&m.scan, v->sstables[i]);
            vec_push(&m.files, sstable_generation(v->sstables[i]));
        }
    bool whole = take_entries(&m, prefix, rows, lru_cache_item_max(c) / 2);
    const head *h = head_finish(&m, key, whole);
    lru_cache_put(c, (cached *)&h->cached);
    r->files += m.scan.files;
    scan_done(&m.scan);
    arena_done(&m.room);
    buf_done(&m.content);
    vec_done(&m.edges);
    vec_done(&m.files);
    return h;
}

/* ---- of what use is it? ---- */

static uint32_t rows_wanted(const read_command *c)
{
    return c->static_only ? 1 : c->limit < c->partition_limit ? c->limit : c->partition_limit;
}

static bool begins_with_head(const read_command *c)
{
    return !c->reversed && !c->resume_key.p && c->n_slices == 0;
}

/* Is a head of so many rows likely to answer this? */
static bool wants_head(const read_command *c, uint32_t rows)
{
    bool only_row = c->n_slices == 1 && bytes_eq(c->slices[0].start, CLUSTERING_EMPTY);
    return rows == UINT32_MAX || only_row || (begins_with_head(c) && rows_wanted(c) <= rows);
}

/* All that is asked for lies before the last row of the head, or is that row alone. */
static bool reaches(const head *h, const read_command *c, size_t prefix_size)
{
    bytes last = head_key(h, h->n - 1);
    bytes clustering = bytes_of(last.p + prefix_size + 1, last.n - prefix_size - 1);
    if (c->n_slices == 0)
        return false;
    const clustering_slice *s = &c->slices[c->n_slices - 1];
    return read_is_single_row(c) ? bytes_cmp(s->start, clustering) <= 0
                                 : s->end.p && bytes_cmp(s->end, clustering) <= 0;
}

static bool may_answer(const head *h, const read_command *c, size_t prefix_size)
{
    return h->whole || (h->n && (reaches(h, c, prefix_size) ||
                                 (begins_with_head(c) && rows_wanted(c) < h->live_rows)));
}

/* Returns how many rows of a partition the row cache keeps. Returns 0 for a read that skips files,
 * which must not fill the cache. */
static uint32_t cached_rows(const reading *r)
{
    uint32_t rows = atomic_load_explicit(&r->table->cached_rows, memory_order_relaxed);
    bool on = rows && r->version->n_sstables && !r->skips_unreadable &&
              lru_cache_is_on(r->storage->caches[CACHE_ROWS]);
    return on ? rows : 0;
}

bool read_uses_row_cache(const reading *r)
{
    return cached_rows(r) > 0;
}

bool read_warm_head(reading *r, bytes prefix)
{
    uint32_t rows = cached_rows(r);
    if (rows)
        head_unref(head_make(r, read_cache_key(r, prefix), prefix, rows));
    return rows > 0;
}

const head *read_head(reading *r, bytes prefix)
{
    uint32_t rows = cached_rows(r);
    if (rows == 0)
        return NULL;
    lru_cache *c = r->storage->caches[CACHE_ROWS];
    bytes key = read_cache_key(r, prefix);
    const head *h = (const head *)lru_cache_get(c, key);
    bool found = h && fits(r, h, prefix);
    if (!found) {
        head_unref(h);
        h = wants_head(r->command, rows) ? head_make(r, key, prefix, rows) : NULL;
    }
    bool answers = h && may_answer(h, r->command, prefix.n);
    if (!found || !answers)
        lru_cache_missed(c, key);
    if (answers)
        return r->head = h;
    head_unref(h);
    return NULL;
}
