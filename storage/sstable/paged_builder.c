/* paged_builder.c: see paged_builder.h. */
#include "storage/sstable/paged_builder.h"

#include "model/key.h"
#include "runtime/rare_path.h"
#include "storage/sstable/bloom.h"
#include "storage/sstable/footer.h"
#include "storage/sstable/paged_format.h"

enum {
    SECTION_BLOCKS_MIN = 32,
    SECTION_BYTES_MAX = 64 << 20,
    COPIED_PAGE_BYTES_MAX = 1 << 30,
    HELD_BYTES_MAX = 4 << 20, /* for every caller; a node asks for less if its memory is small */
    FILTERS_BYTES_MAX = 1 << 20,
    BLOCKS_PER_PAUSE = 4,
};

static bool has_format_2(const paged_builder *b)
{
    return b->layout.format == SSTABLE_FORMAT_2;
}

/* Appends the checksum of the output's bytes from `from` on, and advances the file offset past
 * those bytes and the checksum. */
static void put_check(paged_builder *b, size_t from)
{
    buf_be32(b->out, chunk_check(b->offset, bytes_from(buf_view(b->out), from)));
    b->offset += b->out->n - from;
}

static void put_checked(paged_builder *b, bytes part)
{
    size_t from = b->out->n;
    buf_bytes(b->out, part);
    put_check(b, from);
}

static void put_dictionary(paged_builder *b)
{
    if (b->encoder.dictionary.n)
        put_checked(b, buf_view(&b->encoder.dictionary));
}

/* ---- sections ---- */

static size_t section_blocks(const paged_builder *b)
{
    return b->section.records.n / RECORD_BYTES;
}

/* Long separators do not end it early, because the summary holds one for each section. */
static bool is_section_full(const paged_builder *b)
{
    size_t bytes = b->section.hashes.n * b->layout.filter_bits / 8 + b->section.records.n;
    if (section_blocks(b) >= SECTION_BLOCKS_MIN)
        bytes += b->section.separators.n;
    return bytes >= b->layout.page_bytes || b->offset - b->section.offset >= SECTION_BYTES_MAX;
}

/* Builds the section's filter, and returns its size. Format 2 writes it at the start of the page,
 * and later formats keep it for write_filters. */
static size_t put_filter(paged_builder *b)
{
    buf *filter = &b->section.filter;
    if (!b->section.is_copy) {
        filter->n = 0;
        if (b->layout.filter_bits)
            bloom_build(b->section.hashes.p, b->section.hashes.n, b->layout.filter_bits, filter);
    }
    if (has_format_2(b))
        buf_bytes(b->out, buf_view(filter));
    else if (filter->n)
        buf_vbytes(&b->filters, buf_view(filter));
    return filter->n;
}

static void write_filters(paged_builder *b)
{
    for (reader r = reader_of(buf_view(&b->filters)); rd_left(&r);)
        put_checked(b, rd_vbytes(&r));
    b->filters.n = 0;
}

static void begin_section(paged_builder *b)
{
    b->section.follows_filters =
        b->filters.n >= FILTERS_BYTES_MAX || SURPRISE("filters are written between sections");
    if (b->section.follows_filters)
        write_filters(b);
    b->section.offset = b->offset;
    b->section.content_bytes = 0;
    b->section.hashes.n = b->section.records.n = b->section.separators.n = 0;
}

static void end_section(paged_builder *b)
{
    if (section_blocks(b) == 0)
        return;
    if (!has_format_2(b))
        buf_u8(&b->summary, b->section.follows_filters);
    buf_vint(&b->summary, section_blocks(b));
    buf_vint(&b->summary, b->section.content_bytes);
    buf_vint(&b->summary, b->offset - b->section.offset);
    if (b->sections == 0)
        put_dictionary(b);
    const size_t from = b->out->n;
    buf_vint(&b->summary, put_filter(b));
    buf_bytes(b->out, buf_view(&b->section.records));
    buf_bytes(b->out, buf_view(&b->section.separators));
    put_check(b, from);
    buf_vint(&b->summary, b->out->n - from);
    size_t first = get_be32(b->section.records.p + RECORD_SEPARATOR_END);
    buf_vbytes(&b->summary, bytes_of(b->section.separators.p, first));
    b->sections++;
    b->content_bytes += b->section.content_bytes;
    begin_section(b);
}

/* ---- blocks ---- */

/* Adds the block that ends at the current offset to the section's page. */
static void put_record(paged_builder *b, bytes separator, uint32_t length)
{
    buf_bytes(&b->section.separators, separator);
    buf_be32(&b->section.records, (uint32_t)(key_head(separator, 0) >> 32));
    buf_be32(&b->section.records, (uint32_t)b->section.separators.n);
    buf_be32(&b->section.records, (uint32_t)(b->offset - b->section.offset));
    buf_be32(&b->section.records, length);
    b->has_value_blocks |= (length & RECORD_IS_VALUE) != 0;
}

static void write_block(paged_builder *b, const block_draft *d, bytes content)
{
    size_t from = b->out->n;
    if (has_format_2(b))
        compressor_put(&b->encoder.compressor, content, b->out);
    else
        block_encode(&b->encoder, content, b->out);
    put_check(b, from);
    put_record(b, buf_view(&d->separator),
               (uint32_t)content.n | (d->is_value ? RECORD_IS_VALUE : 0));
    for (size_t i = 0; i < d->hashes.n; i++)
        vec_push(&b->section.hashes, d->hashes.p[i]);
    b->section.content_bytes += d->content_bytes;
    if (!d->precedes_value && is_section_full(b))
        end_section(b);
}

static void draft_done(block_draft *d)
{
    buf_done(&d->content);
    buf_done(&d->separator);
    vec_done(&d->hashes);
}

static void drop_held(paged_builder *b)
{
    for (size_t i = 0; i < b->held.n; i++)
        draft_done(&b->held.p[i]);
    vec_done(&b->held);
    b->held_bytes = 0;
    b->is_holding = false;
}

void paged_builder_write_held(paged_builder *b)
{
    if (!b->is_holding)
        return;
    autofree bytes *blocks = xmalloc((b->held.n + 1) * sizeof *blocks);
    for (size_t i = 0; i < b->held.n; i++)
        blocks[i] = buf_view(&b->held.p[i].content);
    block_encoder_choose(&b->encoder, b->layout.density, blocks, b->held.n, b->layout.pause);
    for (size_t i = 0; i < b->held.n; i++) {
        write_block(b, &b->held.p[i], blocks[i]);
        if (i % BLOCKS_PER_PAUSE == BLOCKS_PER_PAUSE - 1)
            pause_hook_call(b->layout.pause);
    }
    drop_held(b);
}

static void hold_block(paged_builder *b, bytes content)
{
    b->draft.content =
        (buf){memcpy(xmalloc(content.n), content.p, content.n), content.n, content.n};
    b->held_bytes += content.n;
    vec_push(&b->held, b->draft);
    b->draft = (block_draft){0};
}

static void end_block(paged_builder *b)
{
    if (b->block.entries.n == 0)
        return;
    const bytes content = block_builder_finish(&b->block);
    if (b->held_bytes + content.n > b->layout.held_bytes)
        paged_builder_write_held(b);
    if (b->is_holding)
        hold_block(b, content);
    else
        write_block(b, &b->draft, content);
    b->draft.hashes.n = b->draft.content_bytes = b->items = 0;
    b->draft.is_value = b->draft.precedes_value = false;
}

/* The separator is the shortest possible. If the block begins a partition, the separator is
 * therefore not greater than the partition's prefix, which leads to the filter that has it. */
static void begin_block(paged_builder *b, bytes key, size_t shared)
{
    size_t n = !b->has_blocks ? 0 : shared < key.n ? shared + 1 : key.n;
    b->has_blocks = true;
    b->draft.separator.n = 0;
    buf_put(&b->draft.separator, key.p, n);
}

/* ---- copied blocks ---- */

bool paged_builder_adopt(paged_builder *b, compression_kind kind, bytes dictionary)
{
    b->is_holding = false;
    return block_encoder_adopt(&b->encoder, kind, dictionary);
}

void paged_builder_begin_copy(paged_builder *b, bytes filter)
{
    end_block(b);
    end_section(b);
    b->section.is_copy = true;
    b->section.filter.n = 0;
    buf_bytes(&b->section.filter, filter);
}

bool paged_builder_copy_block(paged_builder *b, bytes separator, bytes stored, uint32_t length)
{
    const uint64_t most = SECTION_BYTES_MAX + (length & RECORD_IS_VALUE ? BLOCK_BYTES_MAX : 0);
    if (b->offset - b->section.offset >= most ||
        b->section.records.n + b->section.separators.n >= COPIED_PAGE_BYTES_MAX)
        return false;
    put_checked(b, stored);
    put_record(b, separator, length);
    b->last.n = 0;
    buf_bytes(&b->last, separator);
    return true;
}

void paged_builder_end_copy(paged_builder *b, bytes last_key)
{
    end_section(b);
    b->section.is_copy = false;
    b->last.n = 0;
    buf_bytes(&b->last, last_key);
}

/* ---- the table ---- */

void paged_builder_init(paged_builder *b, const table_layout *layout, buf *out)
{
    *b = (paged_builder){.layout = *layout, .out = out};
    if (layout->held_bytes == 0 || layout->held_bytes > HELD_BYTES_MAX)
        b->layout.held_bytes = HELD_BYTES_MAX;
    b->block.has_long_runs = compression_is_dense(layout->compression.kind);
    b->is_holding = !has_format_2(b) && layout->compression.kind != COMPRESSION_NONE;
    block_encoder_init(&b->encoder, &layout->compression);
}

void paged_builder_done(paged_builder *b)
{
    buf *all[] = {&b->last,           &b->summary,         &b->filters,
                  &b->section.filter, &b->section.records, &b->section.separators};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++)
        buf_done(all[i]);
    vec_done(&b->section.hashes);
    drop_held(b);
    draft_done(&b->draft);
    block_builder_done(&b->block);
    block_encoder_done(&b->encoder);
}

void paged_builder_note_prelude(paged_builder *b, bytes key)
{
    if (has_format_2(b) || !b->layout.filter_bits)
        return;
    const uint32_t hash = bloom_hash(key);
    vec_push(&b->draft.hashes, hash);
    vec_push(&b->draft.hashes, prelude_second_hash(hash));
}

static inline void put_entry(paged_builder *b, bytes key, size_t partition_size, bytes value)
{
    const size_t shared = bytes_common(buf_view(&b->last), key);
    if (b->block.entries.n == 0)
        begin_block(b, key, shared);
    if (partition_size && b->layout.filter_bits)
        vec_push(&b->draft.hashes, bloom_hash(bytes_of(key.p, partition_size)));
    b->draft.content_bytes += key.n + value.n;
    b->items += partition_size ? 2 : 1;
    block_builder_add(&b->block, buf_view(&b->last), shared, key, value);
    b->last.n = shared;
    buf_bytes(&b->last, bytes_from(key, shared));
}

void paged_builder_add(paged_builder *b, bytes key, size_t partition_size, bytes value)
{
    put_entry(b, key, partition_size, value);
    if (block_builder_size(&b->block) >= b->layout.block_bytes ||
        (b->layout.block_items && b->items >= b->layout.block_items))
        end_block(b);
}

void paged_builder_add_split(paged_builder *b, bytes key, size_t partition_size, const split_row *r)
{
    buf separator = {0};
    put_entry(b, key, partition_size, buf_view(&r->stub));
    buf_bytes(&separator, buf_view(&b->draft.separator));
    for (size_t i = 0; i < r->values.n; i++) {
        b->draft.precedes_value = true;
        end_block(b);
        b->draft.is_value = true;
        b->draft.content_bytes = r->values.p[i].n;
        b->draft.separator.n = 0;
        buf_bytes(&b->draft.separator, buf_view(&separator));
        block_builder_add(&b->block, BYTES_EMPTY, 0, BYTES_EMPTY, r->values.p[i]);
    }
    end_block(b);
    buf_done(&separator);
}

void paged_builder_finish(paged_builder *b, bytes statistics, bytes columns)
{
    buf summary = {0};
    end_block(b);
    paged_builder_write_held(b);
    end_section(b);
    write_filters(b);
    put_dictionary(b);
    if (!has_format_2(b))
        buf_vint(&summary, b->encoder.dictionary.n);
    buf_bytes(&summary, buf_view(&b->summary));
    buf_vbytes(&summary, columns);
    buf_vbytes(&summary, statistics);
    file_footer f = {.format = has_format_2(b)       ? SSTABLE_FORMAT_2
                               : b->has_value_blocks ? SSTABLE_FORMAT_4
                                                     : SSTABLE_FORMAT_3,
                     .kind = (uint8_t)b->encoder.compressor.params.kind,
                     .n = b->sections,
                     .size = b->content_bytes,
                     .index_at = b->offset};
    footer_write(&f, buf_view(&summary), b->out);
    buf_done(&summary);
}
