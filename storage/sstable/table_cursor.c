/* table_cursor.c: see table_cursor.h. */
#include "storage/sstable/table_cursor.h"

#include "base/prefetch.h"

enum { PASSED_MAX = 64 << 10, PREFETCH_MAX = 2 << 10 };

void table_cursor_init(table_cursor *c, const table_reader *t, bool keep)
{
    *c = (table_cursor){.table = t, .keep = keep, .number = table_blocks(t)};
}

void table_cursor_done(table_cursor *c)
{
    block_unref(c->block);
    if (c->charged)
        account_resize(c->account, &c->charged, 0);
    buf_done(&c->key);
    buf_done(&c->passed);
}

/* ---- inside a block ---- */

static bool is_at_end(const table_cursor *c)
{
    return c->next == c->block->end;
}

/* To the entry at `next`, the one behind this. */
static int step(table_cursor *c, err_info *err)
{
    const uint8_t *entries = c->block->entries;
    reader r = reader_of(bytes_of(entries + c->next, c->block->end - c->next));
    uint64_t shared = rd_vint(&r), own = rd_vint(&r), n = rd_vint(&r);
    bytes rest = rd_take(&r, own), value = rd_take(&r, n);
    c->valid = !r.bad && shared <= c->key.n;
    if (!c->valid)
        return err_set(err, ERR_CORRUPT, "the table's block at offset %llu has a malformed entry",
                       (unsigned long long)table_block_offset(c->table, c->number));
    c->key.n = shared;
    buf_bytes(&c->key, rest);
    c->value = value;
    c->at = c->next;
    c->next = (uint32_t)(r.p - entries);
    return 0;
}

/* To the i-th entry with a whole key. */
static int step_to_whole(table_cursor *c, uint32_t i, err_info *err)
{
    uint32_t at = block_whole(c->block, i);
    c->next = at < c->block->end ? at : c->block->end;
    c->key.n = 0;
    return step(c, err);
}

/* In `passed`, behind its key. */
typedef struct passed_entry {
    bytes value;
    size_t key_size;
    uint32_t at, next;
} passed_entry;

static int pass_entry(table_cursor *c, err_info *err)
{
    passed_entry e = {c->value, c->key.n, c->at, c->next};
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
    if (e.next != end)
        return false;
    c->passed.n -= sizeof e + e.key_size;
    c->key.n = 0;
    buf_put(&c->key, c->passed.p + c->passed.n, e.key_size);
    c->value = e.value;
    c->at = e.at;
    c->next = e.next;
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
    while (r == 0 && c->next < end)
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

/* To the first entry >= the key; not valid: all are less. */
static int seek_inside(table_cursor *c, bytes key, err_info *err)
{
    uint32_t lo = 0, hi = c->block->wholes; /* the last whole key that is less lies in there */
    int r = 0;
    while (r == 0 && hi - lo > 1) {
        uint32_t mid = lo + (hi - lo) / 2;
        r = step_to_whole(c, mid, err);
        if (r == 0 && bytes_cmp(buf_view(&c->key), key) < 0)
            lo = mid;
        else
            hi = mid;
    }
    prefetch_run(c->block, lo);
    if (r == 0)
        r = step_to_whole(c, lo, err);
    while (r == 0 && bytes_cmp(buf_view(&c->key), key) < 0) {
        if (is_at_end(c)) {
            c->valid = false;
            return 0;
        }
        r = step(c, err);
    }
    return r;
}

/* ---- from block to block ---- */

/* A block with a large value is read beside its stored form, so it needs twice its size at first.
 */
static int get_block(table_cursor *c, uint32_t number, err_info *err)
{
    size_t size = table_block_offset(c->table, number + 1) - table_block_offset(c->table, number);
    if (size <= ACCOUNT_ALLOWANCE || !c->account)
        return table_get_block(c->table, number, c->keep, &c->block, err);
    if (!account_try(c->account, 2 * size))
        return err_set(err, ERR_OVERLOADED, "no memory for a block of %zu bytes", size);
    account_resize(c->account, &c->charged, 2 * size);
    int r = table_get_block(c->table, number, c->keep, &c->block, err);
    account_resize(c->account, &c->charged, r == 0 ? c->block->cached.size : 0);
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
static int enter(table_cursor *c, uint32_t number, err_info *err)
{
    if (c->block && c->number == number)
        return 0;
    leave(c, number);
    return get_block(c, number, err);
}

int table_cursor_first(table_cursor *c, uint32_t number, err_info *err)
{
    if (number >= table_blocks(c->table)) {
        leave(c, table_blocks(c->table));
        return 0;
    }
    int r = enter(c, number, err);
    return r < 0 ? r : step_to_whole(c, 0, err);
}

int table_cursor_last(table_cursor *c, uint32_t number, err_info *err)
{
    int r = enter(c, number, err);
    return r < 0 ? r : step_before(c, c->block->end, err);
}

int table_cursor_seek(table_cursor *c, bytes key, err_info *err)
{
    uint32_t number = table_find_block(c->table, key);
    if (number == table_blocks(c->table))
        return table_cursor_first(c, number, err);
    int r = enter(c, number, err);
    if (r == 0)
        r = seek_inside(c, key, err);
    return r < 0 || c->valid ? r : table_cursor_first(c, number + 1, err);
}

int table_cursor_seek_before(table_cursor *c, bytes key, err_info *err)
{
    uint32_t number = table_find_block(c->table, key), blocks = table_blocks(c->table);
    if (number == blocks)
        return blocks ? table_cursor_last(c, blocks - 1, err) : 0;
    int r = enter(c, number, err);
    if (r == 0)
        r = seek_inside(c, key, err);
    if (r < 0 || c->valid)
        return r < 0 ? r : table_cursor_prev(c, err);
    c->valid = true; /* all are less: it stands on the last */
    return 0;
}

int table_cursor_next(table_cursor *c, err_info *err)
{
    return is_at_end(c) ? table_cursor_first(c, c->number + 1, err) : step(c, err);
}

int table_cursor_prev(table_cursor *c, err_info *err)
{
    if (c->at > 0)
        return step_before(c, c->at, err);
    if (c->number > 0)
        return table_cursor_last(c, c->number - 1, err);
    c->valid = false;
    return 0;
}
