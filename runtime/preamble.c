#include "runtime/preamble.h"

#include <stdio.h>

#include "runtime/env_ops.h"

int co_fn stream_read_preamble(stream *s, uint8_t *to, size_t n, int64_t deadline)
{
    if (s->env->ops->stream_read_preamble)
        return s->env->ops->stream_read_preamble(s, to, n, deadline);
    int r = stream_wait(s, n, deadline);
    if (r < 0)
        return r;
    memcpy(to, s->in.p, n);
    stream_consume(s, n);
    return 0;
}

void stream_set_peer(stream *s, const char *ip, uint16_t port)
{
    s->forwarded = true;
    snprintf(s->peer_ip, sizeof s->peer_ip, "%s", ip);
    snprintf(s->peer, sizeof s->peer, strchr(ip, ':') ? "[%s]:%u" : "%s:%u", ip, port);
}
