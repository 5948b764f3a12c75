/* hint_segment.h: encodes and decodes hint files. Pure functions.
 *
 *   header   "ILHT" | be32 format version | be64 segment number | host id of the node that they are
 *            for (16) | be32 CRC-32 of those
 *   block    be32 body length | be32 content length | be32 CRC-32 of segment number, offset of the
 *            block, and both lengths | be32 CRC-32 that goes on from there with the body | body
 *   body     hints; compressed with LZ4 when it is shorter than the content
 *   hint     be64 when its write began, microseconds since 1970 | vint length | mutations, as peers
 *            are sent them
 *
 * A valid file has the header, then blocks up to its end. A block's checksum covers its segment
 * number and offset, so a valid block found anywhere belongs to this segment. After an invalid
 * block, reading continues at the next valid one: a power failure may lose unsynced data, and a
 * disk may damage some bytes, but the hints after them must still be delivered.
 *
 * Errors: ERR_CORRUPT; the caller adds the file's name.
 */
#pragma once
#include "base/arena.h"
#include "base/buf.h"
#include "base/errors.h"
#include "base/uuid.h"

enum { HINT_FORMAT = 1, HINT_HEADER = 36, HINT_BLOCK_HEADER = 16 };

void hint_put_header(buf *out, uint64_t segment, const uuid *host);
/* Returns ERR_CORRUPT if the header is damaged or has another format. *ret_format is the format, or
 * 0 if the header is damaged. */
int hint_check_header(bytes file, uint64_t segment, uint32_t *ret_format, err_info *err);

typedef struct hint {
    int64_t begun_us;
    bytes mutations;
} hint;
void hint_put(buf *out, const hint *h);
/* Reads the next hint of a block's content. Returns false at the end, or if the bytes are
 * malformed, which sets r->bad. */
bool hint_next(reader *r, hint *ret);

/* The position of a block. */
typedef struct hint_place {
    uint64_t segment, offset;
} hint_place;
void hint_put_block(buf *out, hint_place at, bytes content, bool compress);

/* Some bytes of a file, from an offset on. */
typedef struct hint_part {
    bytes bytes;
    hint_place at;
    uint64_t file_size;
} hint_part;

typedef struct hint_block {
    uint64_t offset, end; /* in the file */
    bytes body;           /* points into the part's bytes */
    uint32_t content_size;
} hint_block;
/* Finds the first valid block. Returns false if the part has no complete one. The caller then
 * discards the bytes before ret->offset, and reads from there at least up to ret->end. */
bool hint_find_block(const hint_part *p, hint_block *ret);
/* Returns the block's content, which points into its body or is decompressed into the arena. */
int hint_content(const hint_block *b, arena *a, bytes *ret, err_info *err);
