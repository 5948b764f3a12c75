/* blocks.c: see blocks.h. */
#include "proto/internode/blocks.h"

#include <lz4.h>
#include <sys/param.h>

enum {
    COMPRESSED_MIN = 64, /* less, such as one acknowledgement, is not worth loading the history */
    IDLE_CAPACITY = 4 * BLOCK_HISTORY
};

void block_window_done(block_window *w)
{
    buf_done(&w->data);
    *w = (block_window){0};
}

/* Drops what precedes the history, and the room that a burst has left. */
static void trim(block_window *w)
{
    if (w->pending_at <= BLOCK_HISTORY)
        return;
    bytes kept = bytes_from(buf_view(&w->data), w->pending_at - BLOCK_HISTORY);
    w->pending_at = BLOCK_HISTORY;
    if (w->data.cap <= IDLE_CAPACITY) {
        memmove(w->data.p, kept.p, kept.n);
        w->data.n = kept.n;
        return;
    }
    buf smaller = {0};
    buf_bytes(&smaller, kept);
    buf_done(&w->data);
    w->data = smaller;
}

/* The history precedes the content in memory. Returns 0 unless the result is smaller. */
static size_t compress(bytes content, size_t history, uint8_t *out)
{
    LZ4_stream_t state;
    if (content.n < COMPRESSED_MIN)
        return 0;
    LZ4_initStream(&state, sizeof state);
    LZ4_loadDict(&state, (const char *)content.p - history, (int)history);
    return (size_t)LZ4_compress_fast_continue(&state, (const char *)content.p, (char *)out,
                                              (int)content.n, (int)content.n - 1, 1);
}

void blocks_write(block_window *w, buf *out)
{
    while (w->pending_at < w->data.n) {
        bytes content = block_window_pending(w);
        content.n = MIN(content.n, BLOCK_CONTENT_MAX);
        uint8_t *block = buf_reserve(out, BLOCK_HEADER + content.n);
        size_t stored = compress(content, MIN(w->pending_at, BLOCK_HISTORY), block + BLOCK_HEADER);
        if (!stored) {
            put_bytes(block + BLOCK_HEADER, content);
            stored = content.n;
        }
        put_be16(block, (uint16_t)stored);
        put_be16(block + 2, (uint16_t)content.n);
        out->n += BLOCK_HEADER + stored;
        w->pending_at += content.n;
    }
    trim(w);
}

static bool decompress(bytes stored, size_t n, buf *to)
{
    char *content = (char *)buf_reserve(to, n);
    int history = (int)MIN(to->n, BLOCK_HISTORY);
    if (LZ4_decompress_safe_usingDict((const char *)stored.p, content, (int)stored.n, (int)n,
                                      content - history, history) != (int)n)
        return false;
    to->n += n;
    return true;
}

int blocks_read(block_window *w, bytes in, size_t *ret_size, err_info *e)
{
    trim(w);
    *ret_size = BLOCK_HEADER;
    if (in.n < BLOCK_HEADER)
        return ERR_EOF;
    bytes stored = bytes_of(in.p + BLOCK_HEADER, get_be16(in.p));
    size_t n = get_be16(in.p + 2);
    if (!stored.n || stored.n > n || n > BLOCK_CONTENT_MAX)
        return err_set(e, ERR_CORRUPT, "a compressed block with a malformed header");
    *ret_size += stored.n;
    if (in.n < *ret_size)
        return ERR_EOF;
    if (stored.n == n)
        buf_bytes(&w->data, stored);
    else if (!decompress(stored, n, &w->data))
        return err_set(e, ERR_CORRUPT, "a compressed block that is corrupt");
    return 0;
}
