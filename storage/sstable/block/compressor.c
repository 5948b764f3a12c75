/* compressor.c: see compressor.h. */
#include "storage/sstable/block/compressor.h"

#include <libdeflate.h>
#include <lz4.h>
#include <lz4hc.h>
#include <pthread.h>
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

/* ---- compressing ---- */

/* LZ4's state with a dictionary. Each block begins with a copy of `loaded`, which has seen only the
 * dictionary. */
struct lz4_dictionary {
    LZ4_stream_t loaded, stream;
    char content[];
};

/* Creates a compression context. Its frames omit the length and the dictionary id, which a block's
 * reader knows. */
static ZSTD_CCtx *new_zstd(int level)
{
    ZSTD_CCtx *zstd = ZSTD_createCCtx();
    must(zstd);
    ZSTD_CCtx_setParameter(zstd, ZSTD_c_compressionLevel, level);
    ZSTD_CCtx_setParameter(zstd, ZSTD_c_contentSizeFlag, 0);
    ZSTD_CCtx_setParameter(zstd, ZSTD_c_dictIDFlag, 0);
    return zstd;
}

void compressor_init(compressor *c, const compression_params *p)
{
    *c = (compressor){.params = *p};
    if (p->kind == COMPRESSION_DEFLATE) {
        c->deflate = libdeflate_alloc_compressor(DEFLATE_LEVEL);
        must(c->deflate);
    }
    if (p->kind == COMPRESSION_ZSTD)
        c->zstd = new_zstd(p->zstd_level);
}

void compressor_done(compressor *c)
{
    libdeflate_free_compressor(c->deflate);
    ZSTD_freeCCtx(c->zstd);
    free(c->lz4);
}

bool compressor_set_dictionary(compressor *c, bytes content)
{
    if (c->params.kind == COMPRESSION_ZSTD) {
        autofree prepared_dictionary *checked =
            xmalloc(dictionary_prepared_size(COMPRESSION_ZSTD, content));
        return dictionary_prepare(COMPRESSION_ZSTD, content, checked) &&
               !ZSTD_isError(ZSTD_CCtx_loadDictionary(c->zstd, content.p, content.n));
    }
    if (c->params.kind != COMPRESSION_LZ4)
        return false;
    c->lz4 = xmalloc(sizeof *c->lz4 + content.n);
    LZ4_loadDict(LZ4_initStream(&c->lz4->loaded, sizeof c->lz4->loaded),
                 memcpy(c->lz4->content, content.p, content.n), (int)content.n);
    return true;
}

static int compress_lz4(const compressor *c, bytes raw, char *to, int room)
{
    const char *from = (const char *)raw.p;
    if (c->lz4) {
        c->lz4->stream = c->lz4->loaded;
        return LZ4_compress_fast_continue(&c->lz4->stream, from, to, (int)raw.n, room, 1);
    }
    return c->params.lz4_high ? LZ4_compress_HC(from, to, (int)raw.n, room, c->params.lz4_high)
                              : LZ4_compress_default(from, to, (int)raw.n, room);
}

/* Appends the compressed form; 0: it cannot be had. */
static size_t compress_to(const compressor *c, bytes raw, buf *out)
{
    const compression_params *p = &c->params;
    if (p->kind == COMPRESSION_LZ4) {
        int room = LZ4_compressBound((int)raw.n);
        return (size_t)compress_lz4(c, raw, (char *)buf_reserve(out, (size_t)room), room);
    }
    if (p->kind == COMPRESSION_ZSTD) {
        size_t room = ZSTD_compressBound(raw.n);
        size_t n = ZSTD_compress2(c->zstd, buf_reserve(out, room), room, raw.p, raw.n);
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

bool compression_pays(const compression_params *p, size_t raw, size_t stored)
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
    if (compression_pays(&c->params, raw.n, n)) {
        compressor_forget_failures(c);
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

void compressor_forget_failures(compressor *c)
{
    c->in_vain = c->untried = 0;
}

/* ---- decompressing ---- */

static pthread_key_t zstd_key;

static void free_zstd(void *context)
{
    ZSTD_freeDCtx(context);
}

static void make_zstd_key(void)
{
    must(pthread_key_create(&zstd_key, free_zstd) == 0);
}

/* Returns this thread's decompression context. It is kept because creating one takes longer than
 * decompressing a block. */
static ZSTD_DCtx *zstd_of_thread(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, make_zstd_key);
    ZSTD_DCtx *context = pthread_getspecific(zstd_key);
    if (!context) {
        context = ZSTD_createDCtx();
        must(context && pthread_setspecific(zstd_key, context) == 0);
    }
    return context;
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

bool decompress(const decompressor *d, bytes stored, uint8_t *to, size_t length)
{
    const char *from = (const char *)stored.p;
    const prepared_dictionary *with =
        d->dictionary ? d->dictionary : &(const prepared_dictionary){0};
    size_t n = length;
    switch (d->kind) {
    case COMPRESSION_LZ4:
        return LZ4_decompress_safe_usingDict(from, (char *)to, (int)stored.n, (int)length,
                                             (const char *)with->content.p,
                                             (int)with->content.n) == (int)length;
    case COMPRESSION_SNAPPY:
        return snappy_uncompress(from, stored.n, (char *)to, &n) == SNAPPY_OK && n == length;
    case COMPRESSION_ZSTD:
        return ZSTD_decompress_usingDDict(zstd_of_thread(), to, length, from, stored.n,
                                          with->zstd) == length;
    case COMPRESSION_DEFLATE:
        return inflate_block(stored, to, length);
    default:
        return false;
    }
}
