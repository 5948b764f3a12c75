/* footer.c: see footer.h. */
#include "storage/sstable/footer.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "model/schema/options/table_params.h"

enum { CHECKED_BYTES = 28 };
#define MAGIC "ILCHUNKS"

void footer_write(const file_footer *f, bytes index, buf *out)
{
    buf_bytes(out, index);
    size_t from = out->n;
    buf_be32(out, f->n);
    buf_be64(out, f->size);
    buf_be64(out, f->index_at);
    buf_be32(out, hash_crc32(0, index));
    buf_u8(out, f->format);
    buf_u8(out, f->kind);
    buf_be16(out, 0);
    buf_be32(out, hash_crc32(0, bytes_of(out->p + from, CHECKED_BYTES)));
    buf_str(out, MAGIC);
}

static int decode_footer(const uint8_t *p, uint64_t at, file_footer *f, err_info *err)
{
    reader r = reader_of(bytes_of(p, FOOTER_BYTES));
    f->n = rd_be32(&r);
    f->size = rd_be64(&r);
    f->index_at = rd_be64(&r);
    f->index_bytes = at - f->index_at;
    f->index_check = rd_be32(&r);
    f->format = rd_u8(&r);
    f->kind = rd_u8(&r);
    rd_be16(&r);
    if (rd_be32(&r) != hash_crc32(0, bytes_of(p, CHECKED_BYTES)) || !f->format)
        return err_set(err, ERR_CORRUPT, "the footer at offset %" PRIu64 " has a wrong checksum",
                       at);
    if (f->format > SSTABLE_FORMAT_NEWEST)
        return err_set(err, ERR_CORRUPT, "it has format %u; this version supports up to %d",
                       f->format, SSTABLE_FORMAT_NEWEST);
    if (f->kind > COMPRESSION_ZSTD || f->index_at > at)
        return err_set(err, ERR_CORRUPT, "the footer at offset %" PRIu64 " is malformed", at);
    return 0;
}

int co_fn footer_read(chunk_source read, void *arg, uint64_t size, file_footer *ret, err_info *err)
{
    uint8_t end[FOOTER_BYTES];
    *ret = (file_footer){0};
    if (size < FOOTER_BYTES)
        return 0;
    int r = read(arg, size - FOOTER_BYTES, end, FOOTER_BYTES, err);
    if (r < 0 || memcmp(end + FOOTER_BYTES - strlen(MAGIC), MAGIC, strlen(MAGIC)) != 0)
        return r;
    return decode_footer(end, size - FOOTER_BYTES, ret, err);
}

int co_fn footer_read_index(chunk_source read, void *arg, const file_footer *f, bytes *ret,
                            err_info *err)
{
    uint8_t *p = xmalloc(f->index_bytes + 1);
    int r = read(arg, f->index_at, p, f->index_bytes, err);
    if (r == 0 && hash_crc32(0, bytes_of(p, f->index_bytes)) != f->index_check)
        r = err_set(err, ERR_CORRUPT, "the index at offset %" PRIu64 " has a wrong checksum",
                    f->index_at);
    if (r < 0)
        free(p);
    else
        *ret = bytes_of(p, f->index_bytes);
    return r;
}

int footer_bad_index(const file_footer *f, err_info *err)
{
    return err_set(err, ERR_CORRUPT, "the index at offset %" PRIu64 " is malformed", f->index_at);
}
