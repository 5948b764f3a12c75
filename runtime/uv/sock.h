/* sock.h: a connected socket; private to runtime/uv, see socket.c. */
#pragma once
#include "runtime/tls/engine.h"
#include "runtime/uv/worker.h"

enum { SOCK_MAGIC = 0x736f636b };

typedef struct sock {
    stream base; /* first */
    unsigned magic;
    uv_poll_t poll;
    int fd;
    struct sockaddr_in6 peer; /* or a sockaddr_in */
    tls_session *tls;         /* NULL: in the clear */
    const tls_engine *engine;
    int watching;    /* events we poll for */
    int error;       /* errno of the first failure */
    bool connecting; /* whatever happens to it, `writable` is signalled */
    bool eof, shut, closing, gone, dirty, finished, in_shared, swept;
    bool ahead;  /* the first byte of the next output was sent already */
    size_t need; /* the reader waits for so many bytes */
    co *reader;
    co_event readable, writable;
    buf keep;
    int64_t last_us; /* when input came */
    int64_t pipelines_until_us;
    sched_timer linger;
    list link, dirty_link;
} sock;

static inline worker *worker_of_sock(sock *s)
{
    return worker_of(s->base.env);
}

/* Takes the fd. NULL: the kernel will not watch it. */
sock *sock_new(worker *w, int fd, const struct sockaddr_storage *peer);
/* Closes at once, whatever is unsent; the memory goes when libuv lets go of it. */
void sock_destroy(sock *s);
/* Polls for exactly these events; 0: none. */
void sock_watch(sock *s, int events);
/* Waits until the socket is ready for the event. Nothing is received meanwhile. See preamble.c. */
int co_fn sock_wait_ready(sock *s, int event, int64_t deadline);
