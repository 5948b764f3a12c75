/* The doors that clients come in by: a listener of every worker on each port. */
#include "base/must.h"
#include "server/accept.h"
#include "server/rounds.h"

enum { END_CONNECTIONS_US = 5000000 };

typedef struct door {
    uint16_t port;
    void (*on_accept)(void *arg, stream *s);
    size_t slot; /* offset of the listener in struct worker */
} door;

static listener **listener_at(worker *w, size_t slot)
{
    return (listener **)((char *)w + slot);
}

static void listen_here(visit *v)
{
    worker *w = v->worker;
    const door *d = v->round->arg;
    v->round->result = env_listen(w->env, w->node->config->rpc_address, d->port, d->on_accept, w,
                                  listener_at(w, d->slot), v->round->err);
}

static void close_here(visit *v)
{
    listener **l = listener_at(v->worker, ((const door *)v->round->arg)->slot);
    *l = listener_close(*l);
}

static int co_fn open_door(node *n, door d, err_info *err)
{
    round r = {.arg = &d, .err = err};
    return round_run(n, listen_here, &r);
}

static void co_fn close_door(node *n, size_t slot)
{
    door d = {.slot = slot};
    round r = {.arg = &d};
    round_run(n, close_here, &r);
}

int co_fn node_listen_native(node *n, err_info *err)
{
    must_be(n, NODE_MAGIC);
    const config *c = n->config;
    door d = {(uint16_t)c->native_transport_port, accept_native, offsetof(worker, native)};
    int r = open_door(n, d, err);
    if (r < 0)
        return r;
    n->native_running = true;
    gossiper_set_serving(n->gossiper, true);
    log_info(n->home->log, "Starting listening for CQL clients on /%s:%d...", c->rpc_address,
             (int)c->native_transport_port);
    return 0;
}

int co_fn node_listen_thrift(node *n, err_info *err)
{
    must_be(n, NODE_MAGIC);
    const config *c = n->config;
    door d = {(uint16_t)c->rpc_port, accept_any, offsetof(worker, thrift)};
    int r = open_door(n, d, err);
    if (r < 0)
        return r;
    n->thrift_running = true;
    log_info(n->home->log, "Binding thrift service to /%s:%d", c->rpc_address, (int)c->rpc_port);
    log_info(n->home->log, "Using TFramedTransport with a max frame size of %lld bytes.",
             (long long)c->thrift_framed_transport_size_bytes);
    log_info(n->home->log, "Listening for thrift clients...");
    return 0;
}

/* ---- closing ---- */

static void close_native(node *n)
{
    if (!n->native_running)
        return;
    n->native_running = false;
    close_door(n, offsetof(worker, native));
    log_info(n->home->log, "Stop listening for CQL clients");
}

static void close_thrift(node *n)
{
    if (!n->thrift_running)
        return;
    n->thrift_running = false;
    close_door(n, offsetof(worker, thrift));
    log_info(n->home->log, "Stop listening to thrift clients");
}

typedef struct farewell {
    client_door which;
    unsigned left;
} farewell;

static void shut_here(visit *v)
{
    farewell *f = v->round->arg;
    list *all = &v->worker->connections;
    for (list *l = all->next; l != all; l = l->next) {
        connection *c = container_of(l, connection, link);
        if (!(c->door & f->which))
            continue;
        f->left++;
        if (!c->closing)
            stream_shut(c->stream);
        c->closing = true;
    }
}

static void pass_by(visit *v)
{
    (void)v;
}

static bool co_fn end_connections(node *n, client_door which)
{
    int64_t deadline = env_mono_us(n->home) + END_CONNECTIONS_US;
    farewell f = {.which = which};
    round r = {.arg = &f};
    for (;;) {
        f.left = 0;
        round_run(n, shut_here, &r);
        if (!f.left)
            break;
        if (env_mono_us(n->home) >= deadline)
            return false;
        env_sleep_us(n->home, 10000);
    }
    round_run(n, pass_by, &r); /* what they posted to each other has run now */
    return true;
}

bool co_fn node_close_doors_quietly(node *n, client_door which)
{
    must_be(n, NODE_MAGIC);
    if (which & DOOR_THRIFT)
        close_thrift(n);
    if (which & DOOR_NATIVE)
        close_native(n);
    return end_connections(n, which);
}

bool co_fn node_close_doors(node *n, client_door which)
{
    bool served = n->native_running && (which & DOOR_NATIVE);
    bool ended = node_close_doors_quietly(n, which);
    /* Only now, because a driver ignores DOWN for a node that still answers it. */
    if (served && !n->native_running)
        gossiper_set_serving(n->gossiper, false);
    return ended;
}
