/* channel.c: see channel.h. */
#include "gossip/channel.h"

#include "gossip/lanes.h"

/* ---- output ---- */

static void flush(void *arg)
{
    channel *c = arg;
    buf *out = stream_output(c->stream);
    size_t before = out->n;
    if (c->is_hooked)
        env_unhook(c->env, &c->turn_end);
    c->is_hooked = false;
    stat_add(&c->counts->input_bytes, (int64_t)block_window_pending(&c->out).n);
    blocks_write(&c->out, out);
    stat_add(&c->counts->output_bytes, (int64_t)(out->n - before));
    stream_kick(c->stream);
}

void channel_kick(channel *c)
{
    if (!c->is_compressed) {
        stream_kick(c->stream);
    } else if (block_window_pending(&c->out).n >= BLOCK_CONTENT_MAX) {
        flush(c);
    } else if (!c->is_hooked) {
        c->is_hooked = true;
        env_hook_turn(c->env, &c->turn_end);
    }
}

/* ---- input ---- */

/* Decompresses only as much as is waited for, so the peer's ratio does not decide the memory. */
int co_fn channel_wait(channel *c, size_t n, err_info *err)
{
    if (!c->is_compressed)
        return stream_wait(c->stream, n, NO_DEADLINE);
    int r = 0;
    while (r == 0 && channel_input(c).n < n) {
        size_t size;
        r = blocks_read(&c->in, stream_input(c->stream), &size, err);
        if (r == 0)
            stream_consume(c->stream, size);
        else if (r == ERR_EOF)
            r = stream_wait(c->stream, size, NO_DEADLINE);
    }
    return r;
}

/* ---- life cycle ---- */

void channel_compress(channel *c, env *e, compression_counts *counts)
{
    c->is_compressed = true;
    c->env = e;
    c->counts = counts;
    c->turn_end = (env_hook){flush, c};
}

void channel_done(channel *c)
{
    if (c->is_hooked)
        flush(c);
    block_window_done(&c->in);
    block_window_done(&c->out);
    *c = (channel){0};
}
