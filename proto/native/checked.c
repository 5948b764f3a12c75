#include "proto/native/checked.h"

#include <lz4.h>

#include "base/hash.h"
#include "base/must.h"

enum {
    PLAIN_HEADER = 6,
    LZ4_HEADER = 8,
    HEADER_CRC = 3,
    TRAILER = 4,
    COMPRESS_FROM = 65,       /* bytes; less is not worth the work */
    CRC32_START = 0x44777ed3, /* of the four bytes FA 2D 55 CA, with which each payload begins */
};

/* ---- checksums and headers ---- */

/* What a byte does to the CRC-24 of polynomial 0x1974f0b: that of its bits, added up. */
#define BIT(i, k, crc) ((i) >> (k)&1 ? (crc) : 0)
#define C1(i)                                                                                      \
    (BIT(i, 0, 0x974f0b) ^ BIT(i, 1, 0xb9d11d) ^ BIT(i, 2, 0xe4ed31) ^ BIT(i, 3, 0x5e9569) ^       \
     BIT(i, 4, 0xbd2ad2) ^ BIT(i, 5, 0xed1aaf) ^ BIT(i, 6, 0x4d7a55) ^ BIT(i, 7, 0x9af4aa))
#define C4(i) C1(i), C1((i) + 1), C1((i) + 2), C1((i) + 3)
#define C16(i) C4(i), C4((i) + 4), C4((i) + 8), C4((i) + 12)
#define C64(i) C16(i), C16((i) + 16), C16((i) + 32), C16((i) + 48)
static const uint32_t crc24_bytes[256] = {C64(0), C64(64), C64(128), C64(192)};

/* Of the n lowest bytes, the lowest first. */
static inline uint32_t crc24(uint64_t bytes, unsigned n)
{
    uint32_t crc = 0x875060;
    for (; n--; bytes >>= 8)
        crc = (crc << 8 & 0xffffff) ^ crc24_bytes[crc >> 16 ^ (bytes & 0xff)];
    return crc;
}

static uint32_t payload_crc(bytes payload)
{
    return hash_crc32(CRC32_START, payload);
}

/* Its numbers and their CRC, in one. */
static inline void put_header(uint8_t *p, uint64_t numbers, unsigned size)
{
    unsigned n = size - HEADER_CRC;
    numbers |= (uint64_t)crc24(numbers, n) << 8 * n;
    memcpy(p, &numbers, size);
}

static void put_trailer(uint8_t *payload, size_t length)
{
    uint32_t crc = payload_crc(bytes_of(payload, length));
    memcpy(payload + length, &crc, TRAILER);
}

/* ---- reading ---- */

static int inflate_payload(bytes payload, size_t inflated, buf *messages, err_info *e)
{
    if (!inflated) {
        buf_bytes(messages, payload);
        return 0;
    }
    char *to = (char *)buf_reserve(messages, inflated);
    int n = LZ4_decompress_safe((const char *)payload.p, to, (int)payload.n, (int)inflated);
    if (n != (int)inflated)
        return err_set(e, ERR_PROTOCOL, "Cannot decompress the payload of a frame (LZ4)");
    messages->n += inflated;
    return 0;
}

static int damaged(err_info *e, const char *part, uint32_t crc, uint32_t right)
{
    return err_set(e, ERR_PROTOCOL, "Damaged frame: its %s has the checksum %06x instead of %06x",
                   part, crc, right);
}

int checked_read(bytes in, bool lz4, buf *messages, checked_frame *ret, err_info *e)
{
    unsigned size = lz4 ? LZ4_HEADER : PLAIN_HEADER, bits = 8 * (size - HEADER_CRC);
    uint64_t header;
    ret->bytes = sizeof header; /* no frame is shorter */
    if (in.n < sizeof header)
        return ERR_EOF;
    memcpy(&header, in.p, sizeof header);
    uint32_t crc = header >> bits & 0xffffff, right = crc24(header, size - HEADER_CRC);
    if (crc != right)
        return damaged(e, "header", crc, right);
    size_t length = header & CHECKED_PAYLOAD_MAX;
    ret->whole = header >> (lz4 ? 34 : 17) & 1;
    ret->bytes = size + length + TRAILER;
    if (in.n < ret->bytes)
        return ERR_EOF;
    bytes payload = bytes_of(in.p + size, length);
    memcpy(&crc, payload.p + length, TRAILER);
    right = payload_crc(payload);
    if (crc != right)
        return damaged(e, "payload", crc, right);
    return inflate_payload(payload, lz4 ? header >> 17 & CHECKED_PAYLOAD_MAX : 0, messages, e);
}

/* ---- writing ---- */

/* In place, the last part first: each moves further back than those before it. */
static void wrap_plain(buf *out, size_t at)
{
    const size_t around = PLAIN_HEADER + TRAILER;
    size_t n = out->n - at, frames = (n + CHECKED_PAYLOAD_MAX - 1) / CHECKED_PAYLOAD_MAX;
    buf_reserve(out, frames * around);
    for (size_t i = frames, end = n; i-- > 0; end = i * CHECKED_PAYLOAD_MAX) {
        size_t from = i * CHECKED_PAYLOAD_MAX, length = end - from;
        uint8_t *frame = out->p + at + from + i * around, *payload = frame + PLAIN_HEADER;
        memmove(payload, out->p + at + from, length);
        put_header(frame, length | (uint64_t)(frames == 1) << 17, PLAIN_HEADER);
        put_trailer(payload, length);
    }
    out->n += frames * around;
}

static void put_lz4_frame(buf *out, bytes part, bool whole)
{
    int bound = LZ4_compressBound((int)part.n);
    uint8_t *frame = buf_reserve(out, LZ4_HEADER + (size_t)bound + TRAILER);
    uint8_t *payload = frame + LZ4_HEADER;
    size_t length = part.n, inflated = part.n;
    if (part.n >= COMPRESS_FROM)
        length =
            (size_t)LZ4_compress_default((const char *)part.p, (char *)payload, (int)part.n, bound);
    if (length >= part.n) {
        memcpy(payload, part.p, part.n);
        length = part.n;
        inflated = 0;
    }
    put_header(frame, length | inflated << 17 | (uint64_t)whole << 34, LZ4_HEADER);
    put_trailer(payload, length);
    out->n += LZ4_HEADER + length + TRAILER;
}

static void wrap_lz4(buf *out, size_t at, buf *scratch)
{
    scratch->n = 0;
    buf_put(scratch, out->p + at, out->n - at);
    out->n = at;
    for (size_t from = 0, n; from < scratch->n; from += n) {
        n = scratch->n - from;
        if (n > CHECKED_PAYLOAD_MAX)
            n = CHECKED_PAYLOAD_MAX;
        put_lz4_frame(out, bytes_of(scratch->p + from, n), n == scratch->n);
    }
}

void checked_put_part(buf *out, bytes part, bool lz4)
{
    must(part.n && part.n <= CHECKED_PAYLOAD_MAX);
    if (lz4) {
        put_lz4_frame(out, part, false);
        return;
    }
    uint8_t *frame = buf_reserve(out, PLAIN_HEADER + part.n + TRAILER);
    put_header(frame, part.n, PLAIN_HEADER);
    memcpy(frame + PLAIN_HEADER, part.p, part.n);
    put_trailer(frame + PLAIN_HEADER, part.n);
    out->n += PLAIN_HEADER + part.n + TRAILER;
}

void checked_put_empty(buf *out, bool lz4)
{
    if (lz4) {
        put_lz4_frame(out, BYTES_EMPTY, true);
        return;
    }
    uint8_t *frame = buf_reserve(out, PLAIN_HEADER + TRAILER);
    put_header(frame, 1 << 17, PLAIN_HEADER);
    put_trailer(frame + PLAIN_HEADER, 0);
    out->n += PLAIN_HEADER + TRAILER;
}

void checked_wrap(buf *out, size_t at, bool lz4, buf *scratch)
{
    must(out->n > at);
    if (lz4)
        wrap_lz4(out, at, scratch);
    else
        wrap_plain(out, at);
}
