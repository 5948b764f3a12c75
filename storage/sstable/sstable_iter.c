/* sstable_iter.c: walks over an SSTable. See sstable.h. */
#include "base/must.h"
#include "storage/sstable/read_ahead.h"
#include "storage/sstable/sstable_internal.h"
#include "storage/sstable/value_blocks.h"

enum { READS_PER_FILL = 8, SPARING_READS_PER_FILL = 32 };

struct sstable_iter {
    sstable *table;
    const sstable_content *content; /* NULL until the first seek */
    sstable_content *uncached;      /* the content of a sequential iterator; or NULL */
    table_cursor cursor;
    read_ahead ahead; /* also holds the iterator's direction and memory account */
    joined_row joined;
    bool spares_cache, defers_values;
    bytes key; /* null: the cursor does not stand on data */
};

/* Once the cache is full, one read in eight leaves its blocks there, drawn evenly and out of step
 * with any pattern of reads. What is read often gets there soon; random reads of far more than fits
 * neither push it out nor pay for turning the cache over. */
static bool fills_cache(const sstable_iter *it)
{
    const sstable *t = it->table;
    const uint64_t draw = sstable_reads(t) * 0x9e3779b97f4a7c15;
    if (it->spares_cache)
        return draw < UINT64_MAX / SPARING_READS_PER_FILL;
    return (t->cache && !lru_cache_is_full(t->cache)) || draw < UINT64_MAX / READS_PER_FILL;
}

sstable_iter *sstable_iter_new(sstable *t)
{
    sstable_iter *it = xzalloc(sizeof *it);
    it->table = t;
    return it;
}

sstable_iter *sstable_iter_new_keys(sstable *t)
{
    sstable_iter *it = sstable_iter_new(t);
    it->defers_values = true;
    return it;
}

sstable_iter *sstable_iter_new_for(sstable *t, const arena *a)
{
    sstable_iter *it = sstable_iter_new(t);
    it->ahead.account = arena_account(a);
    return it;
}

void sstable_iter_keep_blocks(sstable_iter *it)
{
    it->ahead.keeps_blocks = true;
}

void sstable_iter_spare_cache(sstable_iter *it)
{
    it->spares_cache = true;
}

void sstable_iter_filter_values(sstable_iter *it, value_filter *f)
{
    it->joined.filter = f;
}

void sstable_iter_defer_values(sstable_iter *it)
{
    it->defers_values = true;
}

void sstable_iter_expect(sstable_iter *it, const sstable_slice *slice)
{
    it->ahead.end_key = slice->end;
    it->ahead.entries = slice->entries;
    it->ahead.knows_stop = false;
}

static void iter_begin_in(sstable_iter *it, const sstable_content *c, bool keep, size_t buffer_max)
{
    it->content = it->ahead.content = c;
    it->ahead.table = it->table;
    it->ahead.buffer_max = buffer_max;
    table_cursor_init(&it->cursor, c->table, keep);
    it->cursor.account = it->ahead.account;
    it->cursor.ahead = &it->ahead;
}

int sstable_iter_new_sequential(sstable *t, size_t buffer_max, sstable_iter **ret, err_info *err)
{
    must(buffer_max > 0);
    sstable_iter *it = sstable_iter_new(t);
    it->uncached = xmalloc(sizeof *it->uncached);
    *it->uncached = (sstable_content){.source = sstable_read_file, .arg = t};
    int r = sstable_content_open(it->uncached, t, false, err);
    if (r < 0) {
        sstable_iter_free(it);
        return r;
    }
    it->uncached->opened = true;
    iter_begin_in(it, it->uncached, false, buffer_max);
    *ret = it;
    return 0;
}

sstable_iter *sstable_iter_free(sstable_iter *it)
{
    if (!it)
        return NULL;
    if (it->cursor.has_value_blocks)
        joined_row_release(&it->joined, &it->cursor);
    table_cursor_done(&it->cursor);
    read_ahead_done(&it->ahead);
    if (it->uncached) {
        sstable_content_done(it->uncached);
        free(it->uncached);
    }
    free(it);
    return NULL;
}

static int iter_begin(sstable_iter *it, err_info *err)
{
    sstable_index *x;
    int r = sstable_get_index(it->table, &x, err);
    if (r < 0)
        return r;
    iter_begin_in(it, &x->content, fills_cache(it) | it->ahead.keeps_blocks, SSTABLE_READ_AHEAD);
    return 0;
}

void sstable_iter_mark_scan(sstable_iter *it, size_t buffer_max)
{
    if (!it->content && iter_begin(it, &(err_info){0}) < 0)
        return;
    it->cursor.page.is_scan = true;
    it->cursor.keep &= it->table->cache && !lru_cache_is_full(it->table->cache);
    it->ahead.buffer_max = buffer_max;
}

/* Loads the large values of the row that the cursor has moved to, unless they are deferred.
 * `result` is the move's result, and is returned if there is nothing to load. */
static inline int iter_load_values(sstable_iter *it, int result, err_info *why)
{
    if (!it->cursor.has_value_blocks || result < 0)
        return result;
    result = joined_row_arrive(&it->joined, &it->cursor, why);
    return result < 0 || it->defers_values ? result
                                           : joined_row_load(&it->joined, &it->cursor, why);
}

/* After each step; why: what its result is about. */
static int iter_settle(sstable_iter *it, int result, const err_info *why, err_info *err)
{
    const table_cursor *c = &it->cursor;
    it->key = result == 0 && c->valid ? sstable_data_key(it->table, buf_view(&c->key)) : BYTES_NULL;
    if (result == ERR_NEEDS_MEMORY)
        return err_set(err, result, "%s", why->text);
    return result == 0 ? 0 : sstable_damage_met(it->table, it->content, c->number, why, err);
}

int sstable_iter_seek(sstable_iter *it, bytes key, bool backward, err_info *err)
{
    int r = it->content ? 0 : iter_begin(it, err);
    if (r < 0)
        return r;
    err_info why;
    buf room = {0};
    table_cursor *c = &it->cursor;
    bytes at = sstable_table_key(it->table, key.p || backward ? key : BYTES_EMPTY, &room);
    uint32_t blocks = table_blocks(c->table);
    it->ahead.backward = backward;
    if (!backward)
        r = table_cursor_seek(c, at, &why);
    else if (at.p || blocks == 0)
        r = table_cursor_seek_before(c, at, &why);
    else
        r = table_cursor_last(c, blocks - 1, &why);
    buf_done(&room);
    return iter_settle(it, iter_load_values(it, r, &why), &why, err);
}

int sstable_iter_seek_share(sstable_iter *it, double share, err_info *err)
{
    int r = it->content ? 0 : iter_begin(it, err);
    if (r < 0)
        return r;
    err_info why;
    it->ahead.backward = false;
    r = table_cursor_seek_share(&it->cursor, share, &why);
    return iter_settle(it, iter_load_values(it, r, &why), &why, err);
}

uint64_t sstable_iter_place(const sstable_iter *it)
{
    return (uint64_t)it->cursor.number << 32 | it->cursor.entry.at;
}

int sstable_iter_seek_place(sstable_iter *it, uint64_t place, err_info *err)
{
    int r = it->content ? 0 : iter_begin(it, err);
    if (r < 0)
        return r;
    err_info why;
    it->ahead.backward = false;
    r = table_cursor_seek_offset(&it->cursor, (uint32_t)(place >> 32), (uint32_t)place, &why);
    r = iter_settle(it, iter_load_values(it, r, &why), &why, err);
    if (r == 0 && (!it->key.p || sstable_iter_place(it) != place))
        return err_set(err, ERR_NOT_FOUND, "%s has no row at a place that its index names",
                       it->table->path);
    return r;
}

void sstable_iter_start_blocks(sstable_iter *it, const uint32_t *numbers, unsigned n)
{
    if (it->content || iter_begin(it, NULL) == 0)
        read_ahead_start_blocks(&it->ahead, numbers, n);
}

int sstable_iter_find_place(sstable_iter *it, bytes key, uint64_t *ret, err_info *err)
{
    int r = it->content ? 0 : iter_begin(it, err);
    if (r < 0)
        return r;
    err_info why;
    buf room = {0};
    uint32_t number;
    r = table_find_block(it->cursor.table, &it->cursor.page,
                         sstable_table_key(it->table, key, &room), &number, &why);
    buf_done(&room);
    *ret = (uint64_t)number << 32;
    return r == 0 ? 0 : sstable_damage_met(it->table, it->content, number, &why, err);
}

int sstable_iter_next(sstable_iter *it, err_info *err)
{
    err_info why;
    int r = it->ahead.backward ? table_cursor_prev(&it->cursor, &why)
                               : table_cursor_next(&it->cursor, &why);
    return iter_settle(it, iter_load_values(it, r, &why), &why, err);
}

int sstable_iter_skip(sstable_iter *it, err_info *err)
{
    must(!it->ahead.backward && it->content);
    err_info why;
    int r;
    do
        r = iter_load_values(it, table_cursor_first(&it->cursor, it->cursor.number + 1, &why),
                             &why);
    while (r == ERR_CORRUPT);
    return iter_settle(it, r, &why, err);
}

bool sstable_iter_lacks_values(const sstable_iter *it)
{
    return it->joined.missing;
}

int sstable_iter_load_values(sstable_iter *it, err_info *err)
{
    err_info why;
    return iter_settle(it, joined_row_load(&it->joined, &it->cursor, &why), &why, err);
}

bool sstable_iter_valid(const sstable_iter *it)
{
    return it->key.p;
}

bytes sstable_iter_key(const sstable_iter *it)
{
    must(it->key.p);
    return it->key;
}

bytes sstable_iter_value(const sstable_iter *it)
{
    return it->cursor.value;
}
