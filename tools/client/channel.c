#include "tools/client/channel.h"

#include "proto/native/checked.h"

void channel_start(channel *c, socket_tcp *s, int version)
{
    c->socket = s;
    c->version = version;
    c->checked = false;
    c->out.n = c->in.n = c->wrapped.n = c->sent = c->taken = 0;
}

void channel_done(channel *c)
{
    buf_done(&c->out);
    buf_done(&c->in);
    buf_done(&c->wrapped);
}

/* ---- requests ---- */

size_t channel_begin(channel *c, native_opcode op, int16_t stream)
{
    const native_header h = {
        .version = (uint8_t)c->version, .opcode = (uint8_t)op, .stream = stream};
    return native_begin(&c->out, &h);
}

void channel_end(channel *c, size_t at)
{
    native_end(&c->out, at);
    if (c->checked)
        checked_wrap(&c->out, at, false, NULL);
}

void channel_put(channel *c, bytes message)
{
    size_t at = c->out.n;
    buf_bytes(&c->out, message);
    if (c->checked)
        checked_wrap(&c->out, at, false, NULL);
}

static int send_more(channel *c, short *ret_wait, err_info *e)
{
    *ret_wait = 0;
    while (c->sent < c->out.n && !*ret_wait) {
        bytes rest = bytes_of(c->out.p + c->sent, c->out.n - c->sent);
        ssize_t n = socket_write(c->socket, rest, ret_wait, e);
        if (n < 0)
            return (int)n;
        c->sent += (size_t)n;
    }
    if (c->sent >= c->out.n - c->sent) { /* moves fewer bytes than were sent */
        buf_shift(&c->out, c->sent);
        c->sent = 0;
    }
    return 0;
}

int channel_send(channel *c, err_info *e)
{
    short wait;
    return send_more(c, &wait, e);
}

/* ---- responses ---- */

/* 1: a complete one is buffered. */
static int find_response(channel *c, native_header *h, bytes *body, err_info *e)
{
    if (c->in.n - c->taken < NATIVE_HEADER)
        return 0;
    bytes in = bytes_of(c->in.p + c->taken, c->in.n - c->taken);
    int r = native_read_header(in, h, e);
    if (r == 0 && (!h->response || h->length > CLIENT_RESPONSE_MAX_BYTES))
        r = err_set(e, ERR_PROTOCOL, "the server does not use the CQL native protocol");
    if (r < 0 || in.n - NATIVE_HEADER < h->length)
        return r;
    *body = bytes_of(in.p + NATIVE_HEADER, h->length);
    c->taken += NATIVE_HEADER + h->length;
    return 1;
}

static int unwrap(channel *c, err_info *e)
{
    size_t used = 0;
    checked_frame f;
    int r = 0;
    while (r == 0 && used < c->wrapped.n) {
        r = checked_read(bytes_of(c->wrapped.p + used, c->wrapped.n - used), false, &c->in, &f, e);
        used += r == 0 ? f.bytes : 0;
    }
    buf_shift(&c->wrapped, used);
    return r == ERR_EOF ? 0 : r;
}

/* Returns as socket_read(). */
static ssize_t receive(channel *c, short *ret_wait, err_info *e)
{
    enum { STEP = 256 << 10 };
    buf_shift(&c->in, c->taken);
    c->taken = 0;
    ssize_t n = socket_read(c->socket, STEP, c->checked ? &c->wrapped : &c->in, ret_wait, e);
    int r = n > 0 && c->checked ? unwrap(c, e) : 0;
    return r < 0 ? r : n;
}

int channel_next(channel *c, int64_t deadline, native_header *h, bytes *body, err_info *e)
{
    short wait = 0, full = 0;
    int r;
    while ((r = find_response(c, h, body, e)) == 0) {
        ssize_t n = send_more(c, &full, e);
        if (n == 0)
            n = receive(c, &wait, e);
        if (n < 0)
            return (int)n;
        if (n == 0 && !deadline)
            return 0;
        if (n == 0 && (r = socket_wait(c->socket, (short)(wait | full), deadline, e)) < 0)
            return r;
    }
    return r;
}
