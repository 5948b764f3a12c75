/* block_codec.c: encodes and decodes a block. See block_codec.h. */
#include "storage/sstable/block/block_codec.h"

#include <stdlib.h>

#include "base/alloc.h"

enum { NOT_SPLIT = 0, REST_BYTES_MAX = 4 * SPLIT_CONTENT_MAX };

void block_encoder_init(block_encoder *e, const compression_params *p)
{
    *e = (block_encoder){0};
    compressor_init(&e->compressor, p);
}

void block_encoder_done(block_encoder *e)
{
    compressor_done(&e->compressor);
    buf_done(&e->dictionary);
    block_splitter_done(&e->splitter);
}

bool block_encoder_adopt(block_encoder *e, compression_kind kind, bytes dictionary)
{
    compression_params p = e->compressor.params;
    buf content = {0};
    p.kind = kind;
    compressor_done(&e->compressor);
    compressor_init(&e->compressor, &p);
    e->splits = kind != COMPRESSION_NONE;
    buf_bytes(&e->dictionary, dictionary);
    const bool good =
        dictionary.n == 0 || (dictionary_unpack(dictionary, &content) &&
                              compressor_set_dictionary(&e->compressor, buf_view(&content)));
    buf_done(&content);
    return good;
}

void block_encode(block_encoder *e, bytes content, buf *out)
{
    const size_t from = out->n;
    if (e->splits && content.n <= SPLIT_CONTENT_MAX) {
        block_split(&e->splitter, content);
        buf_vint(out, e->splitter.rest.n);
        buf_vbytes(out, buf_view(&e->splitter.numbers));
        compressor_put(&e->compressor, buf_view(&e->splitter.rest), out);
    } else {
        buf_u8(out, NOT_SPLIT);
        compressor_put(&e->compressor, content, out);
    }
    if (compression_pays(&e->compressor.params, content.n, out->n - from))
        return;
    out->n = from;
    buf_bytes(out, content);
}

bool block_decode(const decompressor *d, bytes stored, uint8_t *to, size_t length)
{
    reader r = reader_of(stored);
    const uint64_t rest_bytes = rd_vint(&r);
    const bytes numbers = rest_bytes == NOT_SPLIT ? BYTES_EMPTY : rd_vbytes(&r);
    const bytes compressed = rd_take(&r, rd_left(&r));
    if (r.bad)
        return false;
    if (rest_bytes == NOT_SPLIT)
        return decompress(d, compressed, to, length);
    if (rest_bytes > REST_BYTES_MAX || length > SPLIT_CONTENT_MAX)
        return false;
    if (compressed.n == rest_bytes)
        return block_join(numbers, compressed, to, length);
    autofree uint8_t *rest = xmalloc(rest_bytes + JOIN_PADDING);
    return decompress(d, compressed, rest, rest_bytes) &&
           block_join(numbers, bytes_of(rest, rest_bytes), to, length);
}
