/* compressor.c: see compressor.h. */
#include "storage/sstable/compressor.h"

#include <libdeflate.h>
#include <lz4.h>
#include <lz4hc.h>
#include <snappy-c.h>
#include <zstd.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/must.h"

enum { DEFLATE_LEVEL = 6, UNTRIED_MAX = 15, FAILURES_PER_UNTRIED = 8 };

/* XXH3 takes a third of the time that CRC-32 does, which shows in every point read. */
uint32_t chunk_check(uint64_t at, bytes stored)
{
    return (uint32_t)XXH3_64bits_withSeed(stored.p, stored.n, at);
}

void compressor_init(compressor *c, const compression_params *p)
{
    *c = (compressor){.params = *p};
    if (p->kind == COMPRESSION_DEFLATE) {
        c->deflate = libdeflate_alloc_compressor(DEFLATE_LEVEL);
        must(c->deflate);
    }
}

void compressor_done(compressor *c)
{
    libdeflate_free_compressor(c->deflate);
}

/* Appends the compressed form; 0: it cannot be had. */
static size_t compress_to(const compressor *c, bytes raw, buf *out)
{
    const compression_params *p = &c->params;
    if (p->kind == COMPRESSION_LZ4) {
        int room = LZ4_compressBound((int)raw.n);
        char *to = (char *)buf_reserve(out, (size_t)room);
        const char *from = (const char *)raw.p;
        return (size_t)(p->lz4_high ? LZ4_compress_HC(from, to, (int)raw.n, room, p->lz4_high)
                                    : LZ4_compress_default(from, to, (int)raw.n, room));
    }
    if (p->kind == COMPRESSION_ZSTD) {
        size_t room = ZSTD_compressBound(raw.n);
        size_t n = ZSTD_compress(buf_reserve(out, room), room, raw.p, raw.n, p->zstd_level);
        return ZSTD_isError(n) ? 0 : n;
    }
    if (p->kind == COMPRESSION_SNAPPY) {
        size_t n = snappy_max_compressed_length(raw.n);
        char *to = (char *)buf_reserve(out, n);
        return snappy_compress((const char *)raw.p, raw.n, to, &n) == SNAPPY_OK ? n : 0;
    }
    if (p->kind == COMPRESSION_NONE)
        return 0;
    size_t room = libdeflate_zlib_compress_bound(c->deflate, raw.n);
    return libdeflate_zlib_compress(c->deflate, raw.p, raw.n, buf_reserve(out, room), room);
}

static bool is_worth_it(const compression_params *p, size_t raw, size_t stored)
{
    return stored > 0 && stored < raw && (double)stored * p->min_ratio <= (double)raw;
}

/* Puts the compressed form behind the end of `out`, or returns 0 if the block is to be stored as it
 * is. After many failures in a row it skips some blocks, but not one that is much larger than the
 * last that failed, and so has other content. */
static size_t try_to_compress(compressor *c, bytes raw, buf *out)
{
    if (c->untried && raw.n < 2 * c->failed_bytes) {
        c->untried--;
        return 0;
    }
    size_t n = compress_to(c, raw, out);
    if (is_worth_it(&c->params, raw.n, n)) {
        c->in_vain = c->untried = 0;
        return n;
    }
    c->failed_bytes = raw.n;
    c->untried = c->in_vain / FAILURES_PER_UNTRIED;
    c->in_vain += c->untried < UNTRIED_MAX;
    return 0;
}

void compressor_put(compressor *c, bytes raw, buf *out)
{
    size_t n = try_to_compress(c, raw, out);
    if (n)
        out->n += n;
    else
        buf_bytes(out, raw);
}

static bool inflate_block(bytes stored, uint8_t *to, size_t length)
{
    struct libdeflate_decompressor *d = libdeflate_alloc_decompressor();
    must(d);
    bool good =
        libdeflate_zlib_decompress(d, stored.p, stored.n, to, length, NULL) == LIBDEFLATE_SUCCESS;
    libdeflate_free_decompressor(d);
    return good;
}

bool decompress(compression_kind kind, bytes stored, uint8_t *to, size_t length)
{
    const char *from = (const char *)stored.p;
    size_t n = length;
    switch (kind) {
    case COMPRESSION_LZ4:
        return LZ4_decompress_safe(from, (char *)to, (int)stored.n, (int)length) == (int)length;
    case COMPRESSION_SNAPPY:
        return snappy_uncompress(from, stored.n, (char *)to, &n) == SNAPPY_OK && n == length;
    case COMPRESSION_ZSTD:
        return ZSTD_decompress(to, length, from, stored.n) == length;
    case COMPRESSION_DEFLATE:
        return inflate_block(stored, to, length);
    default:
        return false;
    }
}
