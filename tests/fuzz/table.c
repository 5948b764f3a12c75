/* Any bytes as a table of format 1, and as each part of one of format 2 or 3, with checksums that
 * are right: it is walked in both directions, and sought in. And as entries, which must be read
 * back.
 */
#include "base/must.h"
#include "storage/sstable/paged_builder.h"
#include "storage/sstable/paged_dictionary.h"
#include "storage/sstable/paged_format.h"
#include "storage/sstable/table_cursor.h"
#include "tests/fuzz/harness/memory.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* To the end, or an error. Every byte of the values is there. */
static void walk(table_cursor *c, int r, int (*move)(table_cursor *c, err_info *err))
{
    for (err_info e; r == 0 && c->valid; r = move(c, &e))
        must(bytes_common(c->value, c->value) == c->value.n);
    must(r == 0 || r == ERR_CORRUPT);
}

static void read_all(const table_reader *t, size_t size)
{
    table_cursor c;
    err_info e;
    table_cursor_init(&c, t, false);
    uint32_t blocks = table_blocks(t);
    must(table_locate_block(t, blocks) <= size);
    walk(&c, table_cursor_seek_share(&c, 0.5, &e), table_cursor_next);
    walk(&c, table_cursor_first(&c, 0, &e), table_cursor_next);
    if (blocks)
        walk(&c, table_cursor_last(&c, blocks - 1, &e), table_cursor_prev);
    for (uint32_t i = 0; i < blocks; i++) {
        if (table_cursor_last(&c, i, &e) < 0)
            continue;
        buf key = {0};
        buf_bytes(&key, buf_view(&c.key));
        if (table_cursor_seek(&c, buf_view(&key), &e) == 0 && c.valid)
            must(bytes_cmp(buf_view(&c.key), buf_view(&key)) >= 0 || c.entry.at == 0);
        table_cursor_seek_before(&c, buf_view(&key), &e);
        buf_done(&key);
    }
    table_cursor_done(&c);
}

static void read_table(bytes file, const paged_index *paged)
{
    table_input in = {
        .read = read_memory, .arg = &file, .size = file.n, .paged = paged, .checked = true};
    table_reader *t;
    err_info e;
    if (table_reader_open(&in, &t, &e) < 0)
        return;
    read_all(t, file.n);
    table_reader_free(t);
}

/* NULL: it cannot be opened. */
static paged_index *open_paged(bytes *file)
{
    file_footer f;
    paged_index *x;
    err_info e;
    must(footer_read(read_memory, file, file->n, &f, &e) == 0);
    return paged_index_open(&(page_source){read_memory, file}, &f, &x, &e) == 0 ? x : NULL;
}

static void put_checked(buf *file, bytes part)
{
    uint32_t check = chunk_check(file->n, part);
    buf_bytes(file, part);
    buf_be32(file, check);
}

/* A file of one block. A null page or summary is made to fit. */
static void read_parts(bytes entries, bytes own_page, bytes own_summary, uint8_t format)
{
    buf file = {0}, record = {0}, summary = {0};
    put_checked(&file, entries);
    size_t block_bytes = file.n;
    buf_be64(&record, 0);
    buf_be32(&record, (uint32_t)block_bytes);
    buf_be32(&record, (uint32_t)entries.n);
    put_checked(&file, own_page.p ? own_page : buf_view(&record));
    uint64_t filter_bytes = own_page.n > RECORD_BYTES ? (own_page.n - RECORD_BYTES) / 2 : 0;
    uint64_t fields[] = {1, entries.n, block_bytes, filter_bytes, file.n - block_bytes, 0, 0, 0};
    for (size_t i = 0; i < ARRAY_LEN(fields); i++)
        buf_vint(&summary, fields[i]);
    file_footer f = {format, COMPRESSION_LZ4, 1 + own_summary.n / 32, entries.n, file.n};
    footer_write(&f, own_summary.p ? own_summary : buf_view(&summary), &file);
    bytes whole = buf_view(&file);
    paged_index *x = open_paged(&whole);
    must(x || own_page.p || own_summary.p);
    if (x) {
        paged_may_contain(x, entries);
        paged_check_redundant_parts(x, &(err_info){0});
        read_table(whole, x);
    }
    paged_index_free(x);
    buf_done(&file);
    buf_done(&record);
    buf_done(&summary);
}

/* Keys and values in turn, each after its length. Their order does not matter for a walk. */
static void write_and_read(bytes input)
{
    buf file = {0};
    paged_builder b;
    paged_builder_init(&b, &(table_layout){{.kind = COMPRESSION_LZ4}, 600, 1 << 30, 0}, &file);
    must(paged_builder_adopt(&b, COMPRESSION_LZ4, BYTES_EMPTY)); /* so that it splits the blocks */
    for (reader r = reader_of(input);;) {
        bytes key = rd_vbytes(&r), value = rd_vbytes(&r);
        if (r.bad)
            break;
        paged_builder_add(&b, key, 0, value);
    }
    paged_builder_finish(&b, BYTES_EMPTY, BYTES_EMPTY);
    paged_builder_done(&b);
    bytes whole = buf_view(&file);
    paged_index *x = open_paged(&whole);
    table_reader *t;
    table_cursor c;
    err_info e;
    must(x && table_reader_open(&(table_input){read_memory, &whole, .paged = x}, &t, &e) == 0);
    table_cursor_init(&c, t, false);
    must(table_cursor_first(&c, 0, &e) == 0);
    for (reader r = reader_of(input);;) {
        bytes key = rd_vbytes(&r), value = rd_vbytes(&r);
        must(c.valid == !r.bad);
        if (r.bad)
            break;
        must(bytes_eq(key, buf_view(&c.key)) && bytes_eq(value, c.value));
        must(table_cursor_next(&c, &e) == 0);
    }
    table_cursor_done(&c);
    table_reader_free(t);
    paged_index_free(x);
    buf_done(&file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const bytes input = bytes_of(data, size), entry = BYTES_LIT("\0\0\1k\1v\0\0\0\0\1\0\0\0");
    read_table(input, NULL);
    read_parts(input, BYTES_NULL, BYTES_NULL, SSTABLE_FORMAT_2);
    read_parts(entry, input, BYTES_NULL, SSTABLE_FORMAT_2);
    read_parts(entry, BYTES_NULL, input, SSTABLE_FORMAT_2);
    read_parts(entry, BYTES_NULL, input, SSTABLE_FORMAT_NEWEST);
    write_and_read(input);
    return 0;
}
