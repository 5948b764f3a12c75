/* hint_segment.c: see hint_segment.h. */
#include "storage/format/hint_segment.h"

#include <lz4.h>

#include "base/hash.h"

enum { LZ4_RATIO_MAX = 255 }; /* of any LZ4 block */

static const uint8_t magic[4] = {'I', 'L', 'H', 'T'};

/* ---- header ---- */

void hint_put_header(buf *out, uint64_t segment, const uuid *host)
{
    size_t at = out->n;
    buf_put(out, magic, sizeof magic);
    buf_be32(out, HINT_FORMAT);
    buf_be64(out, segment);
    buf_bytes(out, uuid_bytes(host));
    buf_be32(out, hash_crc32(0, bytes_of(out->p + at, HINT_HEADER - 4)));
}

int hint_check_header(bytes file, uint64_t segment, uint32_t *ret_format, err_info *err)
{
    reader r = reader_of(file);
    bytes m = rd_take(&r, sizeof magic);
    uint32_t format = rd_be32(&r);
    uint64_t own = rd_be64(&r);
    rd_take(&r, sizeof(uuid));
    uint32_t crc = rd_be32(&r);
    *ret_format = 0;
    if (r.bad || memcmp(m.p, magic, sizeof magic) != 0 || own != segment ||
        crc != hash_crc32(0, bytes_of(file.p, HINT_HEADER - 4)))
        return err_set(err, ERR_CORRUPT, "the header at offset 0 is damaged");
    *ret_format = format;
    return format == HINT_FORMAT
               ? 0
               : err_set(err, ERR_CORRUPT, "it has format %u; this version supports %d", format,
                         HINT_FORMAT);
}

/* ---- hints ---- */

void hint_put(buf *out, const hint *h)
{
    buf_be64(out, (uint64_t)h->begun_us);
    buf_vbytes(out, h->mutations);
}

bool hint_next(reader *r, hint *ret)
{
    if (!rd_left(r))
        return false;
    ret->begun_us = (int64_t)rd_be64(r);
    ret->mutations = rd_vbytes(r);
    return !r->bad;
}

/* ---- blocks ---- */

static uint32_t lengths_crc(hint_place at, const uint8_t lengths[8])
{
    uint8_t b[24];
    put_be64(b, at.segment);
    put_be64(b + 8, at.offset);
    memcpy(b + 16, lengths, 8);
    return hash_crc32(0, bytes_of(b, sizeof b));
}

/* 0: it does not get shorter. */
static size_t put_compressed(buf *out, bytes content)
{
    int room = content.n > LZ4_MAX_INPUT_SIZE ? 0 : LZ4_compressBound((int)content.n);
    char *to = (char *)buf_reserve(out, (size_t)room);
    int n = room ? LZ4_compress_default((const char *)content.p, to, (int)content.n, room) : 0;
    return (size_t)n < content.n ? (size_t)n : 0;
}

void hint_put_block(buf *out, hint_place at, bytes content, bool compress)
{
    size_t head = out->n;
    buf_reserve(out, HINT_BLOCK_HEADER);
    out->n += HINT_BLOCK_HEADER;
    size_t n = compress ? put_compressed(out, content) : 0;
    if (n)
        out->n += n;
    else
        buf_bytes(out, content);
    uint8_t *h = out->p + head;
    size_t body = out->n - head - HINT_BLOCK_HEADER;
    put_be32(h, (uint32_t)body);
    put_be32(h + 4, (uint32_t)content.n);
    uint32_t crc = lengths_crc(at, h);
    put_be32(h + 8, crc);
    put_be32(h + 12, hash_crc32(crc, bytes_of(h + HINT_BLOCK_HEADER, body)));
}

/* Does the header of one stand at this offset of the part? */
static bool header_at(const hint_part *p, size_t i, hint_block *ret)
{
    const uint8_t *h = p->bytes.p + i;
    uint32_t body = get_be32(h), content = get_be32(h + 4);
    uint64_t offset = p->at.offset + i, left = p->file_size - offset - HINT_BLOCK_HEADER;
    if (!body || body > left || body > content || content / LZ4_RATIO_MAX > body)
        return false; /* few places need the CRC */
    *ret = (hint_block){.offset = offset,
                        .end = offset + HINT_BLOCK_HEADER + body,
                        .body = bytes_of(h + HINT_BLOCK_HEADER, body),
                        .content_size = content};
    return get_be32(h + 8) == lengths_crc((hint_place){p->at.segment, offset}, h);
}

bool hint_find_block(const hint_part *p, hint_block *ret)
{
    size_t i = 0;
    for (; i + HINT_BLOCK_HEADER <= p->bytes.n; i++) {
        if (!header_at(p, i, ret))
            continue;
        if (ret->end > p->at.offset + p->bytes.n)
            return false;
        const uint8_t *h = p->bytes.p + i;
        if (get_be32(h + 12) == hash_crc32(get_be32(h + 8), ret->body))
            return true;
    }
    ret->offset = p->at.offset + i;
    ret->end = ret->offset + HINT_BLOCK_HEADER;
    return false;
}

int hint_content(const hint_block *b, arena *a, bytes *ret, err_info *err)
{
    if (b->body.n == b->content_size) {
        *ret = b->body;
        return 0;
    }
    uint8_t *to = arena_alloc(a, b->content_size);
    int n = LZ4_decompress_safe((const char *)b->body.p, (char *)to, (int)b->body.n,
                                (int)b->content_size);
    if (n < 0 || (uint32_t)n != b->content_size)
        return err_set(err, ERR_CORRUPT, "the hints at offset %llu cannot be decompressed",
                       (unsigned long long)b->offset);
    *ret = bytes_of(to, b->content_size);
    return 0;
}
