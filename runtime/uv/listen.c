/* Listeners. Every worker has a socket of its own on the same port (SO_REUSEPORT). The kernel picks
 * one by a hash, which balances badly, so that worker passes the connection to the one that has the
 * fewest of this port. The first socket of a port is bound without SO_REUSEPORT, so that a port
 * which another process uses is refused; the option is set once it is ours. */
#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/vec.h"
#include "runtime/uv/worker.h"

enum { BACKLOG = 1024, ACCEPTS_PER_TURN = 64, PAUSE_US = 100000 };

typedef struct lsock lsock;

/* One worker's part of a port. Under runtime.ports_lock. */
typedef struct port_share {
    lsock *listener;      /* NULL: the worker does not accept on this port */
    unsigned connections; /* open, or in `handed` */
    vec(int) handed;      /* accepted by other workers */
} port_share;

/* Stays until the runtime is freed, because connections outlive their listeners. */
typedef struct shared_port {
    list link; /* runtime.ports */
    char address[48];
    uint16_t port;
    unsigned users;      /* bound sockets */
    port_share shares[]; /* by worker */
} shared_port;

struct lsock {
    listener base; /* first */
    list link;     /* worker.listeners */
    uv_poll_t poll;
    int fd;
    void (*on_accept)(void *arg, stream *s);
    void *arg;
    sched_timer resume;
    bool starved; /* accept failed; said so once */
    bool closed;
    shared_port *port;
};

/* ---- choosing a worker ---- */

typedef struct accepted {
    lsock *l;
    int fd;
} accepted;

/* The connection's coroutine. The listener may be freed before it ends. */
static void accept_main(void *arg)
{
    accepted a = *(accepted *)arg;
    worker *w = worker_of(a.l->base.env);
    port_share *share = &a.l->port->shares[w->env.worker];
    stream *s = socket_new(w, a.fd);
    if (s)
        a.l->on_accept(a.l->arg, s);
    pthread_mutex_lock(&w->runtime->ports_lock);
    share->connections--;
    pthread_mutex_unlock(&w->runtime->ports_lock);
}

/* Serves the oldest connection that was handed to this worker, unless a close has ended it. */
static void accept_handed(void *arg)
{
    port_share *share = arg;
    runtime *r = worker_of(env_here())->runtime;
    accepted a = {0};
    pthread_mutex_lock(&r->ports_lock);
    if (share->handed.n) {
        a = (accepted){share->listener, share->handed.p[0]};
        memmove(share->handed.p, share->handed.p + 1, --share->handed.n * sizeof(int));
    }
    pthread_mutex_unlock(&r->ports_lock);
    if (a.l)
        accept_main(&a);
}

/* On a tie the connection stays, which wakes no other thread. */
static void assign(lsock *l, int fd)
{
    worker *w = worker_of(l->base.env);
    runtime *r = w->runtime;
    port_share *shares = l->port->shares, *own = &shares[w->env.worker], *least = own;
    pthread_mutex_lock(&r->ports_lock);
    for (unsigned i = 1; i < r->options.workers; i++) {
        port_share *other = &shares[(w->env.worker + i) % r->options.workers];
        if (other->listener && other->connections < least->connections)
            least = other;
    }
    least->connections++;
    if (least != own)
        vec_push(&least->handed, fd);
    pthread_mutex_unlock(&r->ports_lock);
    if (least == own)
        env_spawn(&w->env, accept_main, &(accepted){l, fd});
    else
        env_post(r->envs[least - shares], accept_handed, least);
}

/* ---- accepting ---- */

static void on_readable(uv_poll_t *h, int status, int events);

static void on_resume(sched_timer *t)
{
    lsock *l = t->arg;
    uv_poll_start(&l->poll, UV_READABLE, on_readable);
}

/* Out of descriptors or memory: leave the backlog alone for a while instead of spinning. */
static void pause_accepting(lsock *l, int err_no)
{
    worker *w = worker_of(l->base.env);
    if (!l->starved)
        log_warn(w->env.log, "Cannot accept connections on port %u: %s; retrying", l->base.port,
                 strerror(err_no));
    l->starved = true;
    uv_poll_stop(&l->poll);
    sched_timer_stop(&w->sched, &l->resume);
    sched_timer_set(&w->sched, &l->resume, w->sched.now_us + PAUSE_US);
}

/* Of the one connection that was to come, which is gone: accept(2) passes on what its network said.
 */
static bool is_of_connection(int err_no)
{
    static const int errors[] = {ECONNABORTED, EPERM,       ENETDOWN, EPROTO,
                                 ENOPROTOOPT,  EHOSTDOWN,   ENONET,   EHOSTUNREACH,
                                 EOPNOTSUPP,   ENETUNREACH, ETIMEDOUT};
    for (size_t i = 0; i < ARRAY_LEN(errors); i++)
        if (err_no == errors[i])
            return true;
    return false;
}

static void on_readable(uv_poll_t *h, int status, int events)
{
    lsock *l = h->data;
    worker *w = worker_of(l->base.env);
    (void)status, (void)events;
    worker_enter(w);
    for (int i = 0; i < ACCEPTS_PER_TURN && !l->closed; i++) {
        int fd = accept4(l->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd < 0 && (errno == EINTR || is_of_connection(errno)))
            continue;
        if (fd < 0 && errno == EAGAIN)
            return;
        if (fd < 0 || (fd >= w->runtime->fds_for_streams && !l->base.uses_reserve)) {
            pause_accepting(l, fd < 0 ? errno : EMFILE);
            if (fd >= 0)
                close(fd);
            return;
        }
        l->starved = false;
        assign(l, fd);
    }
}

/* ---- binding ---- */

static shared_port *port_find(runtime *r, const char *address, uint16_t port)
{
    for (list *i = r->ports.next; port && i != &r->ports; i = i->next) {
        shared_port *p = container_of(i, shared_port, link);
        if (p->port == port && strcmp(p->address, address) == 0)
            return p;
    }
    return NULL;
}

static int bind_failed(const char *address, uint16_t port, int err_no, err_info *err)
{
    if (err_no == EADDRINUSE)
        return err_set(err, ERR_ADDRESS_IN_USE, "%s:%u is already in use", address, port);
    return err_set_errno(err, err_no, "cannot listen on %s:%u", address, port);
}

static int set_option(int fd, int level, int name)
{
    int on = 1;
    return setsockopt(fd, level, name, &on, sizeof on);
}

static int bind_port(int fd, const struct sockaddr_storage *a, int n, bool ours)
{
    if (set_option(fd, SOL_SOCKET, SO_REUSEADDR) < 0)
        return -1;
    if (a->ss_family == AF_INET6 && set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY) < 0)
        return -1;
    if (ours && set_option(fd, SOL_SOCKET, SO_REUSEPORT) < 0)
        return -1;
    if (bind(fd, (const struct sockaddr *)a, (socklen_t)n) < 0)
        return -1;
    return ours ? 0 : set_option(fd, SOL_SOCKET, SO_REUSEPORT);
}

/* Under ports_lock. */
static int port_open(runtime *r, const char *address, uint16_t port, shared_port **ret_port,
                     int *ret_fd, err_info *err)
{
    struct sockaddr_storage a;
    int n = address_parse(address, port, &a, err);
    if (n < 0)
        return n;
    int fd = socket(a.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return err_set_errno(err, errno, "cannot create a socket for %s", address);
    shared_port *p = port_find(r, address, port);
    if (bind_port(fd, &a, n, p && p->users) < 0) {
        int saved = errno;
        close(fd);
        return bind_failed(address, port, saved, err);
    }
    port = address_bound_port(fd);
    if (!(p = port_find(r, address, port))) {
        p = xzalloc(sizeof *p + r->options.workers * sizeof *p->shares);
        strncpy(p->address, address, sizeof p->address - 1);
        p->port = port;
        list_push(&r->ports, &p->link);
    }
    p->users++;
    *ret_port = p;
    *ret_fd = fd;
    return 0;
}

static void port_release(runtime *r, shared_port *p)
{
    pthread_mutex_lock(&r->ports_lock);
    p->users--;
    pthread_mutex_unlock(&r->ports_lock);
}

static void start_accepting(worker *w, lsock *l)
{
    pthread_mutex_lock(&w->runtime->ports_lock);
    l->port->shares[w->env.worker].listener = l;
    pthread_mutex_unlock(&w->runtime->ports_lock);
    uv_poll_start(&l->poll, UV_READABLE, on_readable);
}

/* The connections that were handed over but not yet served end, as those in the backlog do. */
static void stop_accepting(worker *w, const lsock *l)
{
    port_share *share = &l->port->shares[w->env.worker];
    pthread_mutex_lock(&w->runtime->ports_lock);
    if (share->listener == l) {
        share->listener = NULL;
        for (; share->handed.n; share->connections--)
            close(share->handed.p[--share->handed.n]);
        vec_done(&share->handed);
    }
    pthread_mutex_unlock(&w->runtime->ports_lock);
}

int uv_env_listen(env *e, const char *address, uint16_t port,
                  void (*on_accept)(void *arg, stream *s), void *arg, listener **ret_listener,
                  err_info *err)
{
    worker *w = worker_of(e);
    shared_port *p = NULL;
    int fd = -1;
    pthread_mutex_lock(&w->runtime->ports_lock);
    int r = port_open(w->runtime, address, port, &p, &fd, err);
    pthread_mutex_unlock(&w->runtime->ports_lock);
    if (r < 0)
        return r;
    if (on_accept && listen(fd, BACKLOG) < 0) {
        r = bind_failed(address, port, errno, err);
        close(fd);
        port_release(w->runtime, p);
        return r;
    }
    lsock *l = xzalloc(sizeof *l);
    l->base = (listener){.env = e, .port = p->port};
    l->fd = fd;
    l->on_accept = on_accept;
    l->arg = arg;
    l->port = p;
    l->resume = (sched_timer){.fn = on_resume, .arg = l};
    l->poll.data = l;
    must(uv_poll_init(&w->loop, &l->poll, fd) == 0);
    if (on_accept)
        start_accepting(w, l);
    list_push(&w->listeners, &l->link);
    *ret_listener = &l->base;
    return 0;
}

static void on_closed(uv_handle_t *h)
{
    free(h->data);
}

void uv_env_listener_close(listener *base)
{
    lsock *l = (lsock *)base;
    worker *w = worker_of(base->env);
    must(!l->closed);
    l->closed = true;
    list_remove(&l->link);
    sched_timer_stop(&w->sched, &l->resume);
    uv_close((uv_handle_t *)&l->poll, on_closed);
    close(l->fd);
    stop_accepting(w, l);
    port_release(w->runtime, l->port);
}

void listeners_done(worker *w)
{
    while (!list_empty(&w->listeners))
        uv_env_listener_close(&container_of(w->listeners.next, lsock, link)->base);
}

void ports_done(runtime *r)
{
    for (list *i; (i = list_pop(&r->ports));)
        free(container_of(i, shared_port, link));
}
