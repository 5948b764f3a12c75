/* chunk_file.c: see chunk_file.h.
 *
 *   chunk    the stored bytes | be32 low half of their XXH3 (64 bits), seeded with the offset in
 * the content index    for each chunk: vint length, vint stored length; equal: stored as it is
 *   footer   be32 chunks | be64 length of the content | be64 offset of the index | be32 CRC-32 of
 * the index | u8 format 1 | u8 algorithm (2 LZ4, 3 Deflate, 4 Zstandard) | be16 0 | be32 CRC-32 of
 * those 28 bytes | "ILCHUNKS"
 */
#include "storage/sstable/chunk_file.h"

#include <libdeflate.h>
#include <lz4.h>
#include <lz4hc.h>
#include <stdlib.h>
#include <zstd.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "base/huge_heap.h"
#include "base/must.h"
#include "storage/sstable/number_index.h"

enum { FORMAT = 1, FOOTER = 40, CHECK = 4, CHUNK_MAX = 64 << 20, LENGTH_MAX = 2 * CHUNK_MAX };
enum { DEFLATE_LEVEL = 6, UNTRIED_MAX = 15 };
#define MAGIC "ILCHUNKS"

struct chunk_file {
    chunk_source read;
    void *arg; /* of read */
    compression_kind kind;
    uint32_t n;
    uint64_t *at; /* of each chunk in the content; [n]: its end */
    uint64_t *stored_at;
    number_index index; /* of `at`, which it has */
};

/* XXH3 takes a third of the time that CRC-32 does, which shows in every point read. */
uint32_t chunk_check(uint64_t at, bytes stored)
{
    return (uint32_t)XXH3_64bits_withSeed(stored.p, stored.n, at);
}

/* ---- writing ---- */

void chunk_writer_init(chunk_writer *w, const compression_params *p)
{
    memset(w, 0, sizeof *w);
    w->params = *p;
    if (w->params.chunk_bytes > CHUNK_MAX)
        w->params.chunk_bytes = CHUNK_MAX;
    if (p->kind == COMPRESSION_DEFLATE) {
        w->deflate = libdeflate_alloc_compressor(DEFLATE_LEVEL);
        must(w->deflate);
    }
}

void chunk_writer_done(chunk_writer *w)
{
    buf_done(&w->raw);
    buf_done(&w->index);
    libdeflate_free_compressor(w->deflate);
}

/* Appends the compressed form; 0: it cannot be had. */
static size_t compress_to(const chunk_writer *w, bytes raw, buf *out)
{
    const compression_params *p = &w->params;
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
    size_t room = libdeflate_zlib_compress_bound(w->deflate, raw.n);
    return libdeflate_zlib_compress(w->deflate, raw.p, raw.n, buf_reserve(out, room), room);
}

static bool is_worth_it(const compression_params *p, size_t raw, size_t stored)
{
    return stored > 0 && stored < raw && (double)stored * p->min_ratio <= (double)raw;
}

/* Puts the compressed form behind the end of `out`; 0: the chunk is to be stored as it is. The
 * longer that has been so, the more seldom is it tried. */
static size_t try_to_compress(chunk_writer *w, bytes raw, buf *out)
{
    if (w->untried) {
        w->untried--;
        return 0;
    }
    size_t n = compress_to(w, raw, out);
    if (is_worth_it(&w->params, raw.n, n)) {
        w->in_vain = 0;
        return n;
    }
    w->untried = w->in_vain;
    w->in_vain += w->in_vain < UNTRIED_MAX;
    return 0;
}

void chunk_writer_end_chunk(chunk_writer *w, buf *out)
{
    bytes raw = buf_view(&w->raw);
    if (raw.n == 0)
        return;
    size_t n = try_to_compress(w, raw, out), from = out->n;
    if (n) {
        out->n += n;
    } else {
        n = raw.n;
        buf_bytes(out, raw);
    }
    buf_be32(out, chunk_check(w->at, bytes_of(out->p + from, n)));
    buf_vint(&w->index, raw.n);
    buf_vint(&w->index, n);
    w->n++;
    w->at += raw.n;
    w->end += n + CHECK;
    w->raw.n = 0;
}

void chunk_writer_put(chunk_writer *w, const void *p, size_t n, buf *out)
{
    size_t most = 2 * (size_t)w->params.chunk_bytes;
    while (n > 0) {
        size_t part = most - w->raw.n < n ? most - w->raw.n : n;
        buf_put(&w->raw, p, part);
        p = (const uint8_t *)p + part;
        n -= part;
        if (w->raw.n == most)
            chunk_writer_end_chunk(w, out);
    }
}

void chunk_writer_finish(chunk_writer *w, buf *out)
{
    chunk_writer_end_chunk(w, out);
    buf_bytes(out, buf_view(&w->index));
    size_t from = out->n;
    buf_be32(out, w->n);
    buf_be64(out, w->at);
    buf_be64(out, w->end);
    buf_be32(out, hash_crc32(0, buf_view(&w->index)));
    buf_u8(out, FORMAT);
    buf_u8(out, (uint8_t)w->params.kind);
    buf_be16(out, 0);
    buf_be32(out, hash_crc32(0, bytes_of(out->p + from, out->n - from)));
    buf_str(out, MAGIC);
}

/* ---- opening ---- */

typedef struct footer {
    uint32_t n, index_check;
    uint64_t size, index_at;
    uint8_t format, kind;
} footer;

static int read_footer(bytes b, uint64_t file_size, footer *ret, err_info *err)
{
    reader r = reader_of(b);
    ret->n = rd_be32(&r);
    ret->size = rd_be64(&r);
    ret->index_at = rd_be64(&r);
    ret->index_check = rd_be32(&r);
    ret->format = rd_u8(&r);
    ret->kind = rd_u8(&r);
    rd_be16(&r);
    uint64_t at = file_size - FOOTER;
    if (rd_be32(&r) != hash_crc32(0, bytes_of(b.p, 28)) || ret->format == 0)
        return err_set(err, ERR_CORRUPT, "the footer at offset %llu has a wrong checksum",
                       (unsigned long long)at);
    if (ret->format > FORMAT)
        return err_set(err, ERR_CORRUPT,
                       "the chunks have format %u; this version supports up to %d", ret->format,
                       FORMAT);
    if (ret->kind < COMPRESSION_LZ4 || ret->kind > COMPRESSION_ZSTD || ret->index_at > at)
        return err_set(err, ERR_CORRUPT, "the footer at offset %llu is malformed",
                       (unsigned long long)at);
    return 0;
}

static int chunk_file_read_index(chunk_file *c, const footer *f, bytes index, err_info *err)
{
    reader r = reader_of(index);
    uint64_t at = 0, stored_at = 0;
    for (uint32_t i = 0; i < f->n && !r.bad; i++) {
        uint64_t n = rd_vint(&r), stored = rd_vint(&r);
        c->at[i] = at;
        c->stored_at[i] = stored_at;
        r.bad |= n == 0 || n > LENGTH_MAX || stored == 0 || stored > n;
        at += n;
        stored_at += stored + CHECK;
    }
    c->at[f->n] = at;
    c->stored_at[f->n] = stored_at;
    if (r.bad || r.p != r.end || at != f->size || stored_at != f->index_at)
        return err_set(err, ERR_CORRUPT, "the index at offset %llu is malformed",
                       (unsigned long long)f->index_at);
    return 0;
}

static chunk_file *chunk_file_new(const footer *f, bytes index, err_info *err)
{
    if (hash_crc32(0, index) != f->index_check || f->n > index.n / 2) {
        err_set(err, ERR_CORRUPT, "the index at offset %llu has a wrong checksum",
                (unsigned long long)f->index_at);
        return NULL;
    }
    size_t places = ((size_t)f->n + 1) * sizeof(uint64_t);
    chunk_file *c = xmalloc(sizeof *c);
    *c = (chunk_file){.kind = (compression_kind)f->kind,
                      .n = f->n,
                      .at = huge_heap_alloc(places),
                      .stored_at = huge_heap_alloc(places)};
    int r = chunk_file_read_index(c, f, index, err);
    number_index_init(&c->index, c->at, r == 0 ? f->n + 1 : 0);
    return r == 0 ? c : chunk_file_free(c);
}

int chunk_file_open(chunk_source read, void *arg, uint64_t size, chunk_file **ret, err_info *err)
{
    uint8_t end[FOOTER];
    footer f;
    *ret = NULL;
    if (size < FOOTER)
        return 0;
    int r = read(arg, size - FOOTER, end, FOOTER, err);
    if (r < 0 || memcmp(end + FOOTER - 8, MAGIC, 8) != 0)
        return r;
    r = read_footer(bytes_of(end, FOOTER), size, &f, err);
    if (r < 0)
        return r;
    size_t n = size - FOOTER - f.index_at;
    uint8_t *index = xmalloc(n + 1);
    r = read(arg, f.index_at, index, n, err);
    if (r == 0) {
        *ret = chunk_file_new(&f, bytes_of(index, n), err);
        r = *ret ? 0 : ERR_CORRUPT;
    }
    if (*ret) {
        (*ret)->read = read;
        (*ret)->arg = arg;
    }
    free(index);
    return r;
}

chunk_file *chunk_file_free(chunk_file *c)
{
    if (!c)
        return NULL;
    number_index_done(&c->index);
    free(c->stored_at);
    free(c);
    return NULL;
}

uint64_t chunk_file_size(const chunk_file *c)
{
    return c->at[c->n];
}

uint64_t chunk_file_index_bytes(const chunk_file *c)
{
    return number_index_bytes(&c->index) + ((uint64_t)c->n + 1) * sizeof *c->stored_at;
}

compression_kind chunk_file_kind(const chunk_file *c)
{
    return c->kind;
}

/* ---- reading ---- */

/* The chunk in which the offset lies; it must be inside the content. */
static uint32_t chunk_at(const chunk_file *c, uint64_t offset)
{
    return number_index_below(&c->index, offset + 1) - 1;
}

uint64_t chunk_file_locate(const chunk_file *c, uint64_t offset)
{
    return offset < chunk_file_size(c) ? c->stored_at[chunk_at(c, offset)] : c->stored_at[c->n];
}

static bool decompress(compression_kind kind, const uint8_t *from, size_t n, uint8_t *to,
                       size_t length)
{
    if (kind == COMPRESSION_LZ4)
        return LZ4_decompress_safe((const char *)from, (char *)to, (int)n, (int)length) ==
               (int)length;
    if (kind == COMPRESSION_ZSTD)
        return ZSTD_decompress(to, length, from, n) == length;
    struct libdeflate_decompressor *d = libdeflate_alloc_decompressor();
    must(d);
    bool good = libdeflate_zlib_decompress(d, from, n, to, length, NULL) == LIBDEFLATE_SUCCESS;
    libdeflate_free_decompressor(d);
    return good;
}

/* Reads chunk i's stored bytes and decodes them; stored: room for them. */
static int decode_chunk(const chunk_file *c, uint32_t i, uint8_t *stored, uint8_t *to,
                        err_info *err)
{
    uint64_t at = c->stored_at[i];
    size_t length = c->at[i + 1] - c->at[i], n = c->stored_at[i + 1] - at - CHECK;
    int r = c->read(c->arg, at, stored, n + CHECK, err);
    if (r < 0)
        return r;
    bool good = chunk_check(c->at[i], bytes_of(stored, n)) == get_be32(stored + n);
    if (good && n == length)
        memcpy(to, stored, n);
    else if (good)
        good = decompress(c->kind, stored, n, to, length);
    return good ? 0
                : err_set(err, ERR_CORRUPT,
                          "the chunk at offset %llu (%zu bytes) has a wrong checksum",
                          (unsigned long long)at, n);
}

/* All of chunk i. */
static int read_chunk(const chunk_file *c, uint32_t i, uint8_t *to, err_info *err)
{
    uint8_t room[4 << 10]; /* most chunks need no memory of their own */
    size_t n = c->stored_at[i + 1] - c->stored_at[i];
    uint8_t *stored = n <= sizeof room ? room : xmalloc(n);
    int r = decode_chunk(c, i, stored, to, err);
    if (stored != room)
        free(stored);
    return r;
}

typedef struct bytes_out {
    uint8_t *p;
    size_t n;
} bytes_out;

/* Fills `to` with what of chunk i is at this offset of the content. */
static int read_part(const chunk_file *c, uint32_t i, uint64_t offset, bytes_out to, err_info *err)
{
    uint8_t *whole = xmalloc(c->at[i + 1] - c->at[i]);
    int r = read_chunk(c, i, whole, err);
    if (r == 0)
        memcpy(to.p, whole + (offset - c->at[i]), to.n);
    free(whole);
    return r;
}

void chunk_file_prefetch(const chunk_file *c, uint32_t likely)
{
    if (likely >= c->n)
        return;
    __builtin_prefetch(c->at + likely);
    __builtin_prefetch(c->stored_at + likely);
}

static uint32_t first_chunk(const chunk_file *c, chunk_span at)
{
    return at.likely < c->n && c->at[at.likely] == at.offset ? at.likely : chunk_at(c, at.offset);
}

int chunk_file_read(const chunk_file *c, chunk_span at, void *p, err_info *err)
{
    uint64_t offset = at.offset;
    size_t n = at.n;
    uint8_t *to = p;
    if (offset > chunk_file_size(c) || n > chunk_file_size(c) - offset)
        return err_set(err, ERR_CORRUPT, "the requested offset is beyond the last chunk");
    for (uint32_t i = n ? first_chunk(c, at) : 0; n > 0; i++) {
        uint64_t left = c->at[i + 1] - offset;
        size_t part = left < n ? left : n;
        int r = part == c->at[i + 1] - c->at[i]
                    ? read_chunk(c, i, to, err)
                    : read_part(c, i, offset, (bytes_out){to, part}, err);
        if (r < 0)
            return r;
        offset += part;
        to += part;
        n -= part;
    }
    return 0;
}
