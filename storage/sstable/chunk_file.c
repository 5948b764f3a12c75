/* chunk_file.c: see chunk_file.h. */
#include "storage/sstable/chunk_file.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/cache/huge_heap.h"
#include "storage/sstable/number_index.h"

enum { LENGTH_MAX = 128 << 20 };

struct chunk_file {
    chunk_source read;
    void *arg; /* of read */
    compression_kind kind;
    uint32_t n;
    uint64_t *at; /* of each chunk in the content; [n]: its end */
    uint64_t *stored_at;
    number_index index; /* of `at`, which it has */
};

/* ---- opening ---- */

static int chunk_file_read_index(chunk_file *c, const file_footer *f, bytes index, err_info *err)
{
    reader r = reader_of(index);
    uint64_t at = 0, stored_at = 0;
    for (uint32_t i = 0; i < f->n && !r.bad; i++) {
        uint64_t n = rd_vint(&r), stored = rd_vint(&r);
        c->at[i] = at;
        c->stored_at[i] = stored_at;
        r.bad |= n == 0 || n > LENGTH_MAX || stored == 0 || stored > n;
        at += n;
        stored_at += stored + CHUNK_CHECK;
    }
    c->at[f->n] = at;
    c->stored_at[f->n] = stored_at;
    if (r.bad || r.p != r.end || at != f->size || stored_at != f->index_at)
        return footer_bad_index(f, err);
    return 0;
}

static chunk_file *chunk_file_new(const file_footer *f, bytes index, err_info *err)
{
    if (f->n > index.n / 2) {
        footer_bad_index(f, err);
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
    file_footer f;
    bytes index = BYTES_NULL;
    *ret = NULL;
    int r = footer_read(read, arg, size, &f, err);
    if (r < 0 || f.format != SSTABLE_FORMAT_1)
        return r;
    r = footer_read_index(read, arg, &f, &index, err);
    if (r == 0) {
        *ret = chunk_file_new(&f, index, err);
        r = *ret ? 0 : ERR_CORRUPT;
    }
    if (*ret) {
        (*ret)->read = read;
        (*ret)->arg = arg;
    }
    free((void *)index.p);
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

/* Reads chunk i's stored bytes and decodes them; stored: room for them. */
static int decode_chunk(const chunk_file *c, uint32_t i, uint8_t *stored, uint8_t *to,
                        err_info *err)
{
    uint64_t at = c->stored_at[i];
    size_t length = c->at[i + 1] - c->at[i], n = c->stored_at[i + 1] - at - CHUNK_CHECK;
    int r = c->read(c->arg, at, stored, n + CHUNK_CHECK, err);
    if (r < 0)
        return r;
    bool good = chunk_check(c->at[i], bytes_of(stored, n)) == get_be32(stored + n);
    if (good && n == length)
        memcpy(to, stored, n);
    else if (good)
        good = decompress(&(decompressor){c->kind}, bytes_of(stored, n), to, length);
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

int chunk_file_read_from(const chunk_file *c, const byte_source *from, chunk_span at, void *p,
                         err_info *err)
{
    chunk_file through = *c;
    through.read = from->read;
    through.arg = from->arg;
    return chunk_file_read(&through, at, p, err);
}
