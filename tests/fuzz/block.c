/* Any bytes as the stored form of a block of format 3, as a column of numbers and as a dictionary.
 * And a real split block with any bytes changed. The buffers have their exact sizes, so a sanitizer
 * finds each access outside them. */
#include "base/must.h"
#include "model/key.h"
#include "model/row/row.h"
#include "storage/sstable/block/block_builder.h"
#include "storage/sstable/block/block_codec.h"

enum { ROWS = 60, CHANGE_BYTES = 3, LENGTH_MAX = 4096 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static uint8_t *copy_with_padding(bytes b, size_t padding)
{
    uint8_t *p = xzalloc(b.n + padding);
    put_bytes(p, b);
    return p;
}

static bool decode(bytes stored, size_t length)
{
    autofree uint8_t *from = copy_with_padding(stored, JOIN_PADDING);
    autofree uint8_t *to = xmalloc(length + JOIN_PADDING);
    return block_decode(&(decompressor){COMPRESSION_LZ4}, bytes_of(from, stored.n), to, length);
}

/* Series of numbers alone, then rows with text, then partitions of one row. */
static void add_row(block_builder *b, buf *last, uint32_t i)
{
    buf key = {0}, value = {0};
    uint8_t number[8];
    put_be64(number, 0x4034800000000000 + ((uint64_t)i << 46));
    key_encode_partition(PARTITIONER_MURMUR3, bytes_of(&(uint32_t){i < 40 ? 0 : i}, 4), &key);
    buf_u8(&key, PART_ROW);
    if (i < 40)
        buf_be64(&key, (uint64_t)i * 1000);
    buf_u8(&key, CK_END);
    const int64_t timestamp = (int64_t)i * i * i;
    cell cells[] = {
        {1, .local_s = NO_DELETION_TIME, .timestamp = timestamp, .value = {number, 8}},
        {2, .local_s = NO_DELETION_TIME, .timestamp = timestamp, .value = {number, i % 3}}};
    row_encode(&(row){.live = {timestamp, NO_TTL, NO_DELETION_TIME},
                      DELETION_NONE,
                      .n_cells = i < 25 ? 1 : 2,
                      .cells = cells},
               &value);
    block_builder_add(b, buf_view(last), bytes_common(buf_view(last), buf_view(&key)),
                      buf_view(&key), buf_view(&value));
    buf_done(last);
    buf_done(&value);
    *last = key;
}

/* Its rest is not compressed, so that changes reach the joining. Returns its content's length. */
static size_t make_split_block(buf *out)
{
    block_builder b = {0};
    block_encoder e;
    buf last = {0};
    for (uint32_t i = 0; i < ROWS; i++)
        add_row(&b, &last, i);
    const bytes content = block_builder_finish(&b);
    block_encoder_init(&e, &(compression_params){.kind = COMPRESSION_NONE});
    e.splits = true;
    block_encode(&e, content, out);
    must(out->n < content.n && decode(buf_view(out), content.n));
    block_encoder_done(&e);
    block_builder_done(&b);
    buf_done(&last);
    return content.n;
}

static void decode_changed_block(bytes changes)
{
    buf stored = {0};
    const size_t length = make_split_block(&stored);
    for (size_t at = 0; at + CHANGE_BYTES <= changes.n; at += CHANGE_BYTES) {
        stored.p[get_be16(changes.p + at) % stored.n] ^= changes.p[at + 2];
        decode(buf_view(&stored), length);
    }
    decode(buf_view(&stored), changes.n ? length * changes.p[0] / 128 : 0);
    buf_done(&stored);
}

static void decode_numbers(bytes input)
{
    const size_t n = 1 + input.n % 40;
    autofree uint8_t *from = copy_with_padding(input, NUMBERS_PADDING);
    autofree uint64_t *values = xmalloc(2 * n * sizeof *values);
    reader r = reader_of(bytes_of(from, input.n));
    number_column_decode(&r, values, n, input.n % 2 ? 4 : 8);
}

static void take_dictionary(bytes input)
{
    block_encoder e;
    buf packed = {0}, out = {0};
    dictionary_pack(input, &packed);
    dictionary_unpack(input, &out);
    block_encoder_init(&e, &compression_params_default);
    if (block_encoder_adopt(&e, input.n % 2 ? COMPRESSION_LZ4 : COMPRESSION_ZSTD,
                            buf_view(&packed)))
        compressor_put(&e.compressor, input, &out);
    block_encoder_done(&e);
    buf_done(&packed);
    buf_done(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const bytes input = bytes_of(data, size);
    if (size >= 2)
        decode(bytes_from(input, 2), get_be16(data) % LENGTH_MAX);
    decode_changed_block(bytes_of(data, size < 60 ? size : 60));
    decode_numbers(input);
    take_dictionary(input);
    return 0;
}
