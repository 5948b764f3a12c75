/* table_cursor.c: see table_cursor.h. */
#include "storage/sstable/table_cursor.h"

#include "base/prefetch.h"
#include "storage/sstable/block/block_key.h"
#include "storage/sstable/read_ahead.h"

enum { PASSED_MAX = 64 << 10, PREFETCH_MAX = 2 << 10 };

void table_cursor_init(table_cursor *c, const table_reader *t, bool keep)
{
    *c = (table_cursor){.table = t,
                        .keep = keep,
                        .number = table_blocks(t),
                        .paged = table_is_paged(t),
                        .has_value_blocks = table_value_index(t) != NULL};
}

void table_cursor_done(table_cursor *c)
{
    block_unref(c->block);
    if (c->charged)
        account_resize(c->account, &c->charged, 0);
    page_release(c->page.page);
    buf_done(&c->key);
    buf_done(&c->unpacked);
    buf_done(&c->passed);
}

/* ---- inside a block ---- */

static bool is_at_end(const table_cursor *c)
{
    return c->entry.next == c->block->end;
}

static inline void take_leveldb_entry(table_cursor *c, reader *r)
{
    uint64_t shared = rd_vint(r), own = rd_vint(r), n = rd_vint(r);
    bytes rest = rd_take(r, own);
    c->entry.stored = rd_take(r, n);
    r->bad |= shared > c->key.n;
    if (r->bad)
        return;
    c->key.n = shared;
    buf_bytes(&c->key, rest);
}

static inline void take_paged_entry(table_cursor *c, reader *r)
{
    cursor_entry *e = &c->entry;
    unsigned head = rd_u8(r);
    block_key_take(&c->key, head % (1 << KEY_BITS), r);
    e->packed = head >> KEY_BITS;
    if (e->packed == PACKED_NOT) {
        e->stored = rd_vbytes(r);
        row_pattern_set(&e->pattern, e->stored);
    } else {
        e->stored = row_skip_packed(&e->pattern, e->packed, r);
    }
}

/* To the entry at `next`, the one behind this. It leaves the value to `arrive`. */
static int step(table_cursor *c, err_info *err)
{
    const uint8_t *entries = c->block->entries;
    reader r = reader_of(bytes_of(entries + c->entry.next, c->block->end - c->entry.next));
    if (c->paged)
        take_paged_entry(c, &r);
    else
        take_leveldb_entry(c, &r);
    c->valid = !r.bad;
    if (!c->valid)
        return err_set(err, ERR_CORRUPT, "block %u of the table has a malformed entry", c->number);
    c->entry.at = c->entry.next;
    c->entry.next = (uint32_t)(r.p - entries);
    return 0;
}

/* Ends a move, so that only the row at which it ends is unpacked. */
static int arrive(table_cursor *c, int result)
{
    const cursor_entry *e = &c->entry;
    c->value = e->stored;
    if (result == 0 && c->valid && e->packed != PACKED_NOT) {
        row_unpack(&e->pattern, e->packed, e->stored, &c->unpacked);
        c->value = buf_view(&c->unpacked);
    }
    return result;
}

/* To the i-th entry with a whole key. */
static int step_to_whole(table_cursor *c, uint32_t i, err_info *err)
{
    uint32_t at = block_whole(c->block, i);
    c->entry.next = at < c->block->end ? at : c->block->end;
    c->key.n = 0;
    row_pattern_set(&c->entry.pattern, BYTES_EMPTY);
    return step(c, err);
}

/* In `passed`, behind its key. */
typedef struct passed_entry {
    cursor_entry entry;
    size_t key_size;
} passed_entry;

static int pass_entry(table_cursor *c, err_info *err)
{
    passed_entry e = {c->entry, c->key.n};
    if (c->passed.n > PASSED_MAX)
        c->passed.n = 0;
    buf_bytes(&c->passed, buf_view(&c->key));
    buf_put(&c->passed, &e, sizeof e);
    return step(c, err);
}

/* False: the entry passed last does not end there. */
static bool return_to_passed(table_cursor *c, uint32_t end)
{
    passed_entry e;
    if (c->passed.n == 0)
        return false;
    memcpy(&e, c->passed.p + c->passed.n - sizeof e, sizeof e);
    if (e.entry.next != end)
        return false;
    c->passed.n -= sizeof e + e.key_size;
    c->key.n = 0;
    buf_put(&c->key, c->passed.p + c->passed.n, e.key_size);
    c->entry = e.entry;
    c->valid = true;
    return true;
}

/* To the last entry before the offset `end`, which is not the first. Keys can only be read forward,
 * from a whole one on. */
static int step_before(table_cursor *c, uint32_t end, err_info *err)
{
    if (return_to_passed(c, end))
        return 0;
    c->passed.n = 0;
    uint32_t i = c->block->wholes - 1;
    while (i > 0 && block_whole(c->block, i) >= end)
        i--;
    int r = step_to_whole(c, i, err);
    while (r == 0 && c->entry.next < end)
        r = pass_entry(c, err);
    return r;
}

/* From the i-th whole key to the next: each entry tells where the next begins, which would be one
 * wait for memory after the other. */
static void prefetch_run(const block *b, uint32_t i)
{
    size_t from = block_whole(b, i), to = i + 1 < b->wholes ? block_whole(b, i + 1) : b->end;
    if (from < to && to <= b->end)
        prefetch_to_read(b->entries + from, to - from < PREFETCH_MAX ? to - from : PREFETCH_MAX);
}

/* Tokens nearly always differ in their first 8 bytes. */
static inline bool is_less(bytes a, bytes b)
{
    if (a.n >= 8 && b.n >= 8 && get_be64(a.p) != get_be64(b.p))
        return get_be64(a.p) < get_be64(b.p);
    return bytes_cmp(a, b) < 0;
}

/* The i-th whole key, in place. Of a malformed entry it is null, which leads the search there. */
static bytes whole_key(const table_cursor *c, uint32_t i)
{
    uint32_t at = block_whole(c->block, i), end = c->block->end;
    reader r = reader_of(bytes_from(bytes_of(c->block->entries, end), at < end ? at : end));
    rd_take(&r, c->paged ? 2 : 1); /* zeros: it shares nothing */
    uint64_t n = rd_vint(&r);
    if (!c->paged)
        rd_vint(&r);
    return rd_take(&r, n);
}

/* Moves to the block's first entry that is not less than the key. If there is none, the cursor is
 * not valid. A seek that goes a little further forward continues from the current entry. */
static int seek_inside(table_cursor *c, bytes key, err_info *err)
{
    uint32_t lo = 0, hi = c->block->wholes; /* the last whole key that is less lies in there */
    while (hi - lo > 1) {
        uint32_t mid = lo + (hi - lo) / 2;
        if (is_less(whole_key(c, mid), key))
            lo = mid;
        else
            hi = mid;
    }
    int r = 0;
    if (!c->valid || c->entry.at < block_whole(c->block, lo) || !is_less(buf_view(&c->key), key)) {
        prefetch_run(c->block, lo);
        r = step_to_whole(c, lo, err);
    }
    while (r == 0 && is_less(buf_view(&c->key), key)) {
        if (is_at_end(c)) {
            c->valid = false;
            return 0;
        }
        r = step(c, err);
    }
    return r;
}

/* ---- from block to block ---- */

/* Small blocks count too, because a scan holds one of each file. */
static int charge(table_cursor *c, size_t size, err_info *err)
{
    if (!account_try(c->account, size))
        return err_set(err, ERR_NEEDS_MEMORY, "no memory for a block of %zu bytes", size);
    account_resize(c->account, &c->charged, size);
    return 0;
}

/* A block with a large value is read beside its stored form, so it needs twice its size at first.
 */
static int co_fn read_block(table_cursor *c, uint32_t number, int64_t hop, err_info *err)
{
    block_place at;
    int r = table_place_block(c->table, &c->page, number, &at, err);
    if (r == 0 && c->account)
        r = charge(c, at.length > ACCOUNT_ALLOWANCE ? 2 * at.length : at.length, err);
    if (r == 0 && c->ahead)
        r = read_ahead_block(c, &at, hop, &c->block, err);
    else if (r == 0)
        r = table_read_block(c->table, &(block_read){&at, c->keep}, &c->block, err);
    if (c->charged)
        account_resize(c->account, &c->charged, r == 0 ? c->block->cached.size : 0);
    return r;
}

static int co_fn get_block(table_cursor *c, uint32_t number, int64_t hop, err_info *err)
{
    block *b = table_cached_block(c->table, number);
    if (!b)
        return read_block(c, number, hop, err);
    int r = c->account ? charge(c, b->cached.size, err) : 0;
    if (r < 0)
        block_unref(b);
    else
        c->block = b;
    return r;
}

static void leave(table_cursor *c, uint32_t number)
{
    block_unref(c->block);
    c->block = NULL;
    if (c->charged)
        account_resize(c->account, &c->charged, 0);
    c->passed.n = 0;
    c->number = number;
    c->valid = false;
}

/* Into a block that there is. */
static int co_fn enter(table_cursor *c, uint32_t number, err_info *err)
{
    if (c->block && c->number == number)
        return 0;
    const int64_t hop = c->block ? (int64_t)number - c->number : 0;
    leave(c, number);
    return get_block(c, number, hop, err);
}

/* Advances *number past any value blocks. `direction` is 1 or -1. */
static int co_fn skip_value_blocks(table_cursor *c, uint32_t *number, int direction, err_info *err)
{
    for (; *number < table_blocks(c->table); *number += (uint32_t)direction) {
        block_place at;
        int r = table_place_block(c->table, &c->page, *number, &at, err);
        if (r < 0)
            leave(c, *number);
        if (r < 0 || !at.is_value)
            return r;
    }
    return 0;
}

int co_fn table_cursor_first(table_cursor *c, uint32_t number, err_info *err)
{
    int r = c->has_value_blocks ? skip_value_blocks(c, &number, 1, err) : 0;
    if (r < 0)
        return r;
    if (number >= table_blocks(c->table)) {
        leave(c, table_blocks(c->table));
        return 0;
    }
    r = enter(c, number, err);
    return r < 0 ? r : arrive(c, step_to_whole(c, 0, err));
}

int co_fn table_cursor_last(table_cursor *c, uint32_t number, err_info *err)
{
    int r = c->has_value_blocks ? skip_value_blocks(c, &number, -1, err) : 0;
    if (r == 0)
        r = enter(c, number, err);
    return r < 0 ? r : arrive(c, step_before(c, c->block->end, err));
}

/* Into the block that a search has found, or failed at. Behind the last it stands nowhere. */
static int co_fn enter_found(table_cursor *c, int result, uint32_t number, err_info *err)
{
    if (result == 0 && number < table_blocks(c->table))
        return enter(c, number, err);
    leave(c, number);
    return result;
}

/* To the first entry >= the key in the block that would have it, if there is such a block. */
static int co_fn seek_block(table_cursor *c, bytes key, err_info *err)
{
    uint32_t number;
    int r = table_find_block(c->table, &c->page, key, &number, err);
    r = enter_found(c, r, number, err);
    return r < 0 || !c->block ? r : seek_inside(c, key, err);
}

int co_fn table_cursor_seek(table_cursor *c, bytes key, err_info *err)
{
    int r = seek_block(c, key, err);
    return r < 0 || c->valid ? arrive(c, r) : table_cursor_first(c, c->number + 1, err);
}

int co_fn table_cursor_seek_before(table_cursor *c, bytes key, err_info *err)
{
    int r = seek_block(c, key, err);
    if (r < 0 || c->valid)
        return r < 0 ? r : table_cursor_prev(c, err);
    if (!c->block)
        return c->number ? table_cursor_last(c, c->number - 1, err) : 0;
    c->valid = true; /* all are less: it stands on the last */
    return arrive(c, 0);
}

int co_fn table_cursor_seek_share(table_cursor *c, double share, err_info *err)
{
    uint32_t number;
    int r = table_find_share(c->table, &c->page, share, &number, err);
    r = enter_found(c, r, number, err);
    return r < 0 || !c->block ? r : table_cursor_last(c, number, err);
}

/* The last entry with a whole key that does not begin after the offset. */
static uint32_t whole_before(const block *b, uint32_t offset)
{
    uint32_t lo = 0, hi = b->wholes;
    while (hi - lo > 1) {
        uint32_t mid = lo + (hi - lo) / 2;
        *(block_whole(b, mid) <= offset ? &lo : &hi) = mid;
    }
    return lo;
}

int co_fn table_cursor_seek_offset(table_cursor *c, uint32_t number, uint32_t offset, err_info *err)
{
    int r = c->has_value_blocks ? skip_value_blocks(c, &number, 1, err) : 0;
    r = enter_found(c, r, number, err);
    if (r < 0 || !c->block)
        return r;
    uint32_t i = whole_before(c->block, offset);
    if (!c->valid || c->entry.at > offset || c->entry.at < block_whole(c->block, i))
        r = step_to_whole(c, i, err);
    while (r == 0 && c->entry.at < offset && !is_at_end(c))
        r = step(c, err);
    return arrive(c, r);
}

int co_fn table_cursor_next(table_cursor *c, err_info *err)
{
    return is_at_end(c) ? table_cursor_first(c, c->number + 1, err) : arrive(c, step(c, err));
}

int co_fn table_cursor_prev(table_cursor *c, err_info *err)
{
    if (c->entry.at > 0)
        return arrive(c, step_before(c, c->entry.at, err));
    if (c->number > 0)
        return table_cursor_last(c, c->number - 1, err);
    c->valid = false;
    return 0;
}

/* ---- value blocks ---- */

int co_fn table_cursor_count_values(table_cursor *c, uint32_t *ret, err_info *err)
{
    if (c->valid && is_at_end(c))
        return paged_count_values(table_value_index(c->table), &c->page, c->number, ret, err);
    *ret = 0;
    return 0;
}

int co_fn table_cursor_read_value(table_cursor *c, const block_place *at, block **ret,
                                  err_info *err)
{
    block *cached_block = table_cached_block(c->table, at->number);
    if (cached_block) {
        *ret = cached_block;
        return 0;
    }
    return c->ahead ? read_ahead_block(c, at, 1, ret, err)
                    : table_read_block(c->table, &(block_read){at, c->keep}, ret, err);
}
