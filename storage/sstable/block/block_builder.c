/* block_builder.c: see block_builder.h. */
#include "storage/sstable/block/block_builder.h"

#include "storage/sstable/block/block_key.h"

enum {
    RUN_ENTRIES = 16,
    RUN_BYTES = 768,
    LONG_RUN_FACTOR = 4,
    LENGTHS_MAX = 64, /* what an entry adds to a block besides its key and value */
};

static void put_le32(buf *out, uint32_t v)
{
    buf_be32(out, __builtin_bswap32(v));
}

/* A seek passes over half a run. Where entries are large, shorter runs cost little space. */
static bool is_run_full(const block_builder *b)
{
    unsigned factor = b->has_long_runs ? LONG_RUN_FACTOR : 1;
    bool large = b->entries.n - b->run_at >= (size_t)factor * RUN_BYTES;
    return b->run >= factor * (large ? RUN_ENTRIES / 2 : RUN_ENTRIES);
}

static void begin_run(block_builder *b)
{
    put_le32(&b->wholes, (uint32_t)b->entries.n);
    b->run = 0;
    b->run_at = b->entries.n;
    row_pattern_set(&b->pattern, BYTES_EMPTY);
}

/* Returns how it is packed. The block has room, so the pattern in it stays where it is. */
static unsigned put_value(block_builder *b, bytes value)
{
    buf *out = &b->entries;
    b->pattern.value.p = out->p + b->pattern_at;
    unsigned kind = row_pack(&b->pattern, value, out);
    if (kind != PACKED_NOT)
        return kind;
    buf_vbytes(out, value);
    b->pattern_at = out->n - value.n;
    row_pattern_set(&b->pattern, value);
    return PACKED_NOT;
}

void block_builder_add(block_builder *b, bytes last, size_t shared, bytes key, bytes value)
{
    buf *out = &b->entries;
    const size_t at = out->n;
    if (at == 0 || is_run_full(b))
        begin_run(b);
    uint8_t *to = buf_reserve(out, LENGTHS_MAX + key.n + value.n) + 1;
    unsigned key_bits =
        b->run++ ? block_key_put(&to, last, shared, key) : block_key_put(&to, BYTES_EMPTY, 0, key);
    out->n = (size_t)(to - out->p);
    unsigned kind = put_value(b, value);
    out->p[at] = (uint8_t)(kind << KEY_BITS | key_bits);
}

bytes block_builder_finish(block_builder *b)
{
    buf_bytes(&b->entries, buf_view(&b->wholes));
    put_le32(&b->entries, (uint32_t)(b->wholes.n / 4));
    const bytes content = buf_view(&b->entries);
    b->entries.n = b->wholes.n = 0;
    return content;
}

void block_builder_done(block_builder *b)
{
    buf_done(&b->entries);
    buf_done(&b->wholes);
}
