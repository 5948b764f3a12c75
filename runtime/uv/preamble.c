/* Reads from a socket before its input is buffered or decrypted. */
#include <errno.h>
#include <sys/socket.h>

#include "runtime/uv/sock.h"

int co_fn sock_wait_ready(sock *s, int event, int64_t deadline)
{
    if (s->shut)
        return ERR_CLOSED;
    s->connecting = true;
    sock_watch(s, event);
    int r = co_wait(s->base.env, &s->writable, deadline);
    s->connecting = false;
    sock_watch(s, 0);
    return s->shut ? ERR_CLOSED : r;
}

int co_fn uv_stream_read_preamble(stream *base, uint8_t *to, size_t n, int64_t deadline)
{
    sock *s = (sock *)base;
    must_be(s, SOCK_MAGIC);
    must(!s->tls && !base->in.n);
    int r = 0;
    for (size_t done = 0; done < n && r == 0;) {
        const ssize_t k = recv(s->fd, to + done, n - done, 0);
        if (k > 0)
            done += (size_t)k;
        else if (k == 0)
            r = ERR_EOF;
        else if (errno == EAGAIN || errno == EINTR)
            r = sock_wait_ready(s, UV_READABLE, deadline);
        else
            r = ERR_IO;
    }
    return r;
}
