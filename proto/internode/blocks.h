/* blocks.h: the LZ4 blocks that carry the frames of a compressed connection.
 *
 * The frames of one direction are a stream of bytes, which is cut into blocks anywhere. A block may
 * refer to the bytes just before it, so even a single small frame shrinks by what it has in common
 * with the previous ones. Blocks have no checksums, because frames do.
 *
 * Owner:  a window is embedded; a zeroed one starts a stream, and block_window_done releases it.
 * Errors: ERR_EOF: more input is needed; ERR_CORRUPT.
 * Format: docs/internals/formats.md, "internode".
 */
#pragma once
#include "base/buf.h"
#include "base/errors.h"

enum { BLOCK_HEADER = 4, BLOCK_CONTENT_MAX = 60 << 10, BLOCK_HISTORY = 4 << 10 };

/* The uncompressed end of a stream: the history, then the pending bytes. A writer has not
 * compressed those yet, and a reader has not consumed them. */
typedef struct block_window {
    buf data;
    size_t pending_at;
} block_window;

void block_window_done(block_window *w);
static inline bytes block_window_pending(const block_window *w)
{
    return w->data.n ? bytes_from(buf_view(&w->data), w->pending_at) : BYTES_EMPTY;
}

/* Appends the pending bytes to `out` as blocks. */
void blocks_write(block_window *w, buf *out);
/* Adds the content of the first block of `in` to the pending bytes, which may move. *ret_size is
 * the block's size, or with ERR_EOF the input that is needed. */
int blocks_read(block_window *w, bytes in, size_t *ret_size, err_info *e);
