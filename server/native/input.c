/* A client's input as a sequence of messages. They come directly from the stream or, after the
 * handshake of protocol version 5, out of checksummed frames. */
#include "server/native/connection.h"

enum { KEEP_BYTES = 4 << 10 }; /* the largest buffer that an idle connection keeps */

bytes native_input(const native_connection *c)
{
    const buf *b = &c->unwrapped;
    return c->checked ? bytes_of(b->p + c->taken, b->n - c->taken) : stream_input(c->stream);
}

static void consume_stream(native_connection *c, size_t n)
{
    c->consumed += n;
    stream_consume(c->stream, n);
}

void native_consume(native_connection *c, size_t n)
{
    if (c->checked)
        c->taken += n;
    else
        consume_stream(c, n);
}

/* A large message comes in frames of its own. */
static int check_order(native_connection *c, bool open, bool whole)
{
    if (open && (c->last_whole || whole))
        return err_set(&c->refused, ERR_PROTOCOL,
                       "A message crosses the boundary of a self-contained frame");
    c->last_whole = whole;
    return 0;
}

static int refuse_frame(native_connection *c, int code)
{
    log_warn(c->worker->env->log, "Closing the connection of %s: %s", c->peer, c->refused.text);
    native_answer_error(c, 0, &c->refused);
    return code;
}

int64_t native_unwrap(native_connection *c, size_t need)
{
    if (!c->checked)
        return (int64_t)need;
    buf *b = &c->unwrapped;
    bool open = c->receiving || c->taken < b->n;
    bytes in = stream_input(c->stream);
    if (!in.n && (open || b->cap <= KEEP_BYTES))
        return 1;
    buf_shift(b, c->taken);
    c->taken = 0;
    if (!in.n) {
        buf_done(b);
        return 1;
    }
    checked_frame f;
    int r = checked_read(in, c->compression == NATIVE_LZ4, b, &f, &c->refused);
    size_t length = f.bytes > b->n ? f.bytes : b->n;
    if (!c->ready && length > 2 * client_max_before_login(&c->base))
        r = native_refuse_before_login(c, length, &c->refused);
    if (r == ERR_EOF)
        return (int64_t)f.bytes;
    if (r == 0)
        r = check_order(c, open, f.whole);
    if (r < 0)
        return refuse_frame(c, r);
    consume_stream(c, f.bytes);
    return 0;
}

int co_fn native_receive(native_connection *c, memory_account *a, uint8_t *to, size_t n)
{
    transfer progress = {.account = a};
    int64_t r = 0;
    c->receiving = true;
    for (size_t at = 0; at < n && r >= 0;) {
        bytes in = native_input(c);
        size_t part = in.n < n - at ? in.n : n - at;
        if (to && part)
            memcpy(to + at, in.p, part);
        native_consume(c, part);
        at += part;
        if (at < n && (r = native_unwrap(c, 1)) > 0)
            r = to ? client_wait_more(&c->base, (size_t)r, &progress, at)
                   : client_wait(&c->base, (size_t)r, true);
        if (c->checked) /* compressed frames expand many times between two waits */
            env_yield_if_due(c->worker->env);
    }
    c->receiving = false;
    return r < 0 ? (int)r : 0;
}
