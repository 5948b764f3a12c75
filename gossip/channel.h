/* channel.h: the frames of one connection between nodes, plain or compressed.
 *
 * It has the calls of a stream (runtime/env.h) for what is read and written. On a compressed
 * connection, all frames of one loop iteration share their blocks (proto/internode/blocks.h). Less
 * than one block waits here, so stream_unsent and stream_drain serve for both kinds.
 *
 * Owner:  embedded. A zeroed struct with `stream` set is a plain channel. Call channel_done before
 *         stream_close.
 * Thread: the stream's.
 */
#pragma once
#include "proto/internode/blocks.h"
#include "runtime/env.h"

/* What a worker has sent on compressed connections. Any thread may read it. */
typedef struct compression_counts {
    uint64_t input_bytes, output_bytes;
} compression_counts;

typedef struct channel {
    stream *stream;
    bool is_compressed;
    /* Private. */
    bool is_hooked;
    env *env;
    compression_counts *counts;
    block_window in, out;
    env_hook turn_end;
} channel;

/* After the handshake: all that follows is compressed, in both directions. */
void channel_compress(channel *c, env *e, compression_counts *counts);
/* Passes buffered output to the stream, and zeroes the channel. */
void channel_done(channel *c);

static inline bytes channel_input(const channel *c)
{
    return c->is_compressed ? block_window_pending(&c->in) : stream_input(c->stream);
}

static inline void channel_consume(channel *c, size_t n)
{
    if (c->is_compressed)
        c->in.pending_at += n;
    else
        stream_consume(c->stream, n);
}

/* As stream_wait, without a deadline. Only ERR_CORRUPT, for a bad block, is written to err. */
int co_fn channel_wait(channel *c, size_t n, err_info *err);

static inline buf *channel_output(channel *c)
{
    return c->is_compressed ? &c->out.data : stream_output(c->stream);
}

void channel_kick(channel *c);
