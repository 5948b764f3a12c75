/* block_run.c: see block_run.h. */
#include "storage/sstable/block/block_run.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/must.h"
#include "storage/sstable/block/compressor.h"
#include "storage/sstable/paged_dictionary.h"
#include "storage/sstable/paged_format.h"
#include "storage/sstable/sstable_internal.h"

enum { BYTES_PER_FILTER_BYTE_MIN = 4, PREFETCH_BYTES = 1 << 20 };

/* ---- decoding ---- */

block_run block_run_decode(reader *r)
{
    block_run run = {.filter = rd_nullable(r)};
    run.content_bytes = rd_vint(r);
    run.offset = rd_vint(r);
    run.index = rd_vbytes(r);
    run.data = rd_vbytes(r);
    r->bad |= run.index.n == 0;
    return run;
}

int block_run_take(block_run *run, stored_block *ret, err_info *err)
{
    reader index = reader_of(run->index), data = reader_of(run->data);
    bytes separator = rd_vbytes(&index);
    const uint64_t marked = rd_vint(&index), length = marked & ~(uint64_t)RECORD_IS_VALUE;
    bytes stored = rd_take(&data, rd_vint(&index));
    uint32_t check = rd_be32(&data);
    if (index.bad || data.bad || !stored.n || stored.n > length || length > BLOCK_BYTES_MAX ||
        !rd_left(&index) != !rd_left(&data))
        return err_set(err, ERR_CORRUPT, "the block at offset %" PRIu64 " is malformed",
                       run->offset);
    if (chunk_check(run->offset, stored) != check)
        return err_set(err, ERR_CORRUPT, "the block at offset %" PRIu64 " has a wrong checksum",
                       run->offset);
    run->offset += stored.n + CHUNK_CHECK;
    run->index = rd_take(&index, rd_left(&index));
    run->data = rd_take(&data, rd_left(&data));
    *ret = (stored_block){separator, stored, (uint32_t)length, marked != length};
    return 0;
}

/* ---- finding ---- */

/* Sets the numbers of the blocks between those of the range's first and last entry. */
static int co_fn find_numbers(table_cursor *c, key_range k, inner_blocks *b, err_info *err)
{
    int r = table_cursor_seek(c, k.from, err);
    if (r < 0 || !c->valid)
        return r;
    uint32_t first = c->number, values = 0;
    if (c->has_value_blocks)
        r = paged_count_values(table_value_index(c->table), &c->page, first, &values, err);
    if (r < 0)
        return r;
    r = k.to.p ? table_cursor_seek_before(c, k.to, err)
               : table_cursor_last(c, table_blocks(c->table) - 1, err);
    if (r == 0 && c->valid && c->number > first) {
        b->next = first + 1 + values;
        b->end = c->number;
    }
    return r;
}

/* If the page cannot be read, the caller's next step reports it. */
static bool co_fn is_worth_copying(const paged_index *x, const inner_blocks *b)
{
    page_hold h = {.is_scan = true};
    block_facts first;
    err_info ignored;
    bool worth = paged_describe(x, &h, b->next, &first, &ignored) < 0 ||
                 paged_locate(x, b->end) - first.place.offset >=
                     BYTES_PER_FILTER_BYTE_MIN * first.filter_bytes;
    page_release(h.page);
    return worth;
}

static int co_fn find_keys(table_cursor *c, inner_blocks *b, err_info *err)
{
    int r = table_cursor_first(c, b->next, err);
    if (r < 0)
        return r;
    buf_bytes(&b->first_key, buf_view(&c->key));
    r = table_cursor_last(c, b->end - 1, err);
    if (r == 0)
        buf_bytes(&b->last_key, buf_view(&c->key));
    return r;
}

int co_fn inner_blocks_find(inner_blocks *b, sstable *t, key_range k, err_info *err)
{
    sstable_index *x;
    b->next = b->end = 0;
    b->began = false;
    b->first_key.n = b->last_key.n = 0;
    int r = sstable_get_index(t, &x, err);
    if (r < 0 || !x->content.paged)
        return r;
    err_info why;
    table_cursor c;
    table_cursor_init(&c, x->content.table, false);
    r = find_numbers(&c, k, b, &why);
    if (b->next < b->end && !is_worth_copying(x->content.paged, b))
        b->end = b->next;
    if (b->next < b->end)
        r = find_keys(&c, b, &why);
    if (r < 0)
        r = sstable_damage_met(t, &x->content, c.number, &why, err);
    table_cursor_done(&c);
    return r;
}

void inner_blocks_done(inner_blocks *b)
{
    buf_done(&b->first_key);
    buf_done(&b->last_key);
}

/* ---- reading ---- */

typedef struct run_reader {
    inner_blocks *blocks;
    sstable *table;
    const paged_index *paged;
    page_hold page;
    block_run run; /* `data` has only its size until it is read */
    buf index, filter;
    uint32_t at; /* the block that an error is about */
    err_info why;
} run_reader;

/* Takes blocks into the run, as the page describes them. */
static int co_fn plan_run(run_reader *q, size_t max_bytes)
{
    inner_blocks *b = q->blocks;
    block_facts f;
    do {
        int r = paged_describe(q->paged, &q->page, b->next, &f, &q->why);
        if (r < 0)
            return r;
        if (!q->index.n)
            q->run.offset = f.place.offset;
        if (!q->index.n && (f.begins_section || !b->began)) {
            paged_copy_filter(q->paged, b->next, &q->filter);
            q->run.filter = buf_view(&q->filter);
        }
        buf_vbytes(&q->index, f.separator);
        buf_vint(&q->index, f.place.length | (f.place.is_value ? RECORD_IS_VALUE : 0));
        buf_vint(&q->index, f.place.stored_bytes - CHUNK_CHECK);
        q->run.data.n += f.place.stored_bytes;
        q->run.content_bytes += f.content_bytes;
    } while (++b->next < b->end && !f.ends_section && q->run.data.n < max_bytes);
    q->run.index = buf_view(&q->index);
    b->began = true;
    return 0;
}

/* Prefetches the batch of blocks q->run from the disk, and the bytes after it, so that the next
 * batch arrives while this one is sent. */
static void co_fn prefetch_after(const run_reader *q)
{
    const uint64_t ahead = roundup(q->run.offset + q->run.data.n + PREFETCH_BYTES, PREFETCH_BYTES);
    const uint64_t end = paged_locate(q->paged, q->blocks->end);
    if (end > q->run.offset)
        sstable_prefetch_bytes(q->table, q->run.offset, MIN(ahead, end) - q->run.offset);
}

/* The checksums are verified here too, so that the node with a corrupt file is the one to log it.
 */
static int co_fn put_run(run_reader *q, buf *out)
{
    block_run run = q->run;
    stored_block ignored;
    buf_nullable(out, run.filter);
    buf_vint(out, run.content_bytes);
    buf_vint(out, run.offset);
    buf_vbytes(out, run.index);
    buf_vint(out, run.data.n);
    uint8_t *data = buf_reserve(out, run.data.n);
    out->n += run.data.n;
    run.data.p = data;
    prefetch_after(q);
    int r = sstable_read_file(q->table, run.offset, data, run.data.n, &q->why);
    while (r == 0 && run.index.n && (r = block_run_take(&run, &ignored, &q->why)) == 0)
        q->at++;
    return r;
}

int co_fn inner_blocks_read(inner_blocks *b, sstable *t, size_t max_bytes, buf *out, err_info *err)
{
    must(b->next < b->end);
    const sstable_content *content = &t->index->content; /* by inner_blocks_find */
    run_reader q = {
        .blocks = b, .table = t, .paged = content->paged, .page.is_scan = true, .at = b->next};
    int r = plan_run(&q, max_bytes);
    if (r == 0)
        r = put_run(&q, out);
    page_release(q.page.page);
    buf_done(&q.index);
    buf_done(&q.filter);
    return r == 0 ? 0 : sstable_damage_met(t, content, q.at, &q.why, err);
}

int co_fn inner_blocks_read_dictionary(sstable *t, buf *out, err_info *err)
{
    sstable_index *x;
    err_info why;
    int r = sstable_get_index(t, &x, err);
    if (r == 0 && paged_copy_dictionary(x->content.paged, out, &why) < 0)
        r = sstable_damage_met(t, &x->content, 0, &why, err);
    return r;
}
