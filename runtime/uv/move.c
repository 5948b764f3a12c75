/* Moves a connected socket to another worker's event loop. */
#include <stdlib.h>

#include "base/alloc.h"
#include "runtime/uv/sock.h"

typedef struct moving {
    int fd;
    tls_session *tls;
    const tls_engine *engine;
    buf input;
    void (*on_accept)(void *arg, stream *s);
    void *arg;
} moving;

static void co_fn arrive(void *arg)
{
    moving m = *(moving *)arg;
    free(arg);
    sock *s = (sock *)socket_new(worker_of(env_here()), m.fd);
    if (!s) {
        if (m.tls)
            m.engine->session_free(m.tls);
        buf_done(&m.input);
        return;
    }
    s->tls = m.tls;
    s->engine = m.engine;
    s->keep = m.input;
    s->base.in = m.input.n ? buf_view(&s->keep) : BYTES_EMPTY;
    m.on_accept(m.arg, &s->base);
}

bool uv_stream_move(stream *base, env *to, void (*on_accept)(void *arg, stream *s), void *arg)
{
    sock *s = (sock *)base;
    must(!stream_unsent(base));
    if (uv_stream_has_ended(base))
        return false;
    moving *m = xmalloc(sizeof *m);
    *m = (moving){s->fd, s->tls, s->engine, .on_accept = on_accept, .arg = arg};
    buf_bytes(&m->input, base->in);
    s->fd = -1;
    s->tls = NULL;
    sock_destroy(s);
    env_post(to, arrive, m);
    return true;
}
