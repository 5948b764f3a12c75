#include "server/listen/listen.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"
#include "runtime/memory_line.h"
#include "server/listen/accept.h"

enum { END_CONNECTIONS_US = 5000000 };

struct listeners {
    atomic_uint open; /* of client_port */
    balancers *balancers;
};

listeners *listeners_new(void)
{
    return xzalloc(sizeof(listeners));
}

listeners *listeners_free(listeners *l)
{
    balancers_free(l->balancers);
    free(l);
    return NULL;
}

int listeners_configure(node *n, err_info *err)
{
    return balancers_new(n->config, n->home->log, &n->listeners->balancers, err);
}

balancers *listeners_balancers(const node *n)
{
    return n->listeners->balancers;
}

bool listeners_are_open(const node *n, client_port ports)
{
    return n->listeners->open & ports;
}

static listener **listener_of(worker *w, client_port port)
{
    return port == PORT_NATIVE ? &w->native : &w->thrift;
}

typedef struct proxy_port {
    client_port with; /* the client port with which it opens and closes */
    int64_t number;   /* 0: it is off */
    void co_fn (*on_accept)(void *arg, stream *s);
    const char *clients;
} proxy_port;

static proxy_port proxy_port_at(const config *c, unsigned i)
{
    const proxy_port all[PROXY_PORTS] = {
        [PROXY_NATIVE] = {PORT_NATIVE, c->proxy_native_port, accept_proxied_native, "CQL"},
        [PROXY_NATIVE_TLS] = {PORT_NATIVE, c->proxy_native_tls_port, accept_proxied_native_tls,
                              "encrypted CQL"},
        [PROXY_THRIFT] = {PORT_THRIFT, c->proxy_rpc_port, accept_proxied_any, "Thrift"}};
    return all[i];
}

static void close_here(worker *w, void *arg)
{
    const client_port port = *(const client_port *)arg;
    listener **l = listener_of(w, port);
    *l = listener_close(*l);
    for (unsigned i = 0; i < PROXY_PORTS; i++)
        if (proxy_port_at(w->node->config, i).with == port)
            w->proxied[i] = listener_close(w->proxied[i]);
}

/* ---- opening ---- */

typedef struct opening {
    client_port port;
    err_info *err;
    int result;
} opening;

static void listen_here(worker *w, void *arg)
{
    opening *o = arg;
    const config *c = w->node->config;
    bool native = o->port == PORT_NATIVE;
    if (o->result == 0)
        o->result = env_listen(
            w->env, c->rpc_address, (uint16_t)(native ? c->native_transport_port : c->rpc_port),
            native ? accept_native : accept_any, w, listener_of(w, o->port), o->err);
    for (unsigned i = 0; i < PROXY_PORTS && o->result == 0; i++) {
        const proxy_port p = proxy_port_at(c, i);
        if (p.with == o->port && p.number)
            o->result = env_listen(w->env, c->rpc_address, (uint16_t)p.number, p.on_accept, w,
                                   &w->proxied[i], o->err);
    }
}

static void log_proxy_ports(const node *n, client_port port)
{
    for (unsigned i = 0; i < PROXY_PORTS; i++) {
        const proxy_port p = proxy_port_at(n->config, i);
        if (p.with == port && p.number)
            log_info(n->home->log, "Accepting %s clients by the PROXY protocol on /%s:%d",
                     p.clients, n->config->rpc_address, (int)p.number);
    }
}

static int co_fn open_port(node *n, client_port port, err_info *err)
{
    opening o = {port, err};
    workers_visit(n, listen_here, &o);
    if (o.result < 0) {
        workers_visit(n, close_here, &port);
        return o.result;
    }
    n->listeners->open |= port;
    log_proxy_ports(n, port);
    return 0;
}

int co_fn node_listen_native(node *n, err_info *err)
{
    const config *c = n->config;
    int r = open_port(n, PORT_NATIVE, err);
    if (r < 0)
        return r;
    gossiper_set_serving(n->gossiper, true);
    log_info(n->home->log, "Starting listening for CQL clients on /%s:%d...", c->rpc_address,
             (int)c->native_transport_port);
    return 0;
}

int co_fn node_listen_thrift(node *n, err_info *err)
{
    const config *c = n->config;
    int r = open_port(n, PORT_THRIFT, err);
    if (r < 0)
        return r;
    log_info(n->home->log, "Binding thrift service to /%s:%d", c->rpc_address, (int)c->rpc_port);
    log_info(n->home->log, "Using TFramedTransport with a max frame size of %lld bytes.",
             (long long)c->thrift_framed_transport_size_bytes);
    log_info(n->home->log, "Listening for thrift clients...");
    return 0;
}

/* ---- closing ---- */

static void co_fn close_port(node *n, client_port port, const char *message)
{
    if (!listeners_are_open(n, port))
        return;
    n->listeners->open &= ~(unsigned)port;
    workers_visit(n, close_here, &port);
    log_info(n->home->log, "%s", message);
}

typedef struct disconnection {
    client_port ports;
    unsigned remaining;
} disconnection;

static void disconnect_here(worker *w, void *arg)
{
    disconnection *d = arg;
    for (list *l = w->connections.next; l != &w->connections; l = l->next) {
        connection *c = container_of(l, connection, link);
        if (!(c->port & d->ports))
            continue;
        d->remaining++;
        if (!c->closing)
            stream_shut(c->stream);
        c->closing = true;
    }
}

static void do_nothing(worker *w, void *arg)
{
    (void)w, (void)arg;
}

static bool co_fn end_connections(node *n, client_port ports, int64_t wait_us)
{
    int64_t deadline = env_mono_us(n->home) + wait_us;
    for (;;) {
        disconnection d = {ports};
        workers_visit(n, disconnect_here, &d);
        if (!d.remaining)
            break;
        if (env_mono_us(n->home) >= deadline)
            return false;
        memory_line_wake(n->home); /* wakes the requests that wait for a token */
        env_sleep_us(n->home, 10000);
    }
    workers_visit(n, do_nothing, NULL); /* runs what the workers have posted to each other */
    return true;
}

bool co_fn node_stop_listeners_quietly(node *n, client_port ports)
{
    must_be(n, NODE_MAGIC);
    if (ports & PORT_THRIFT)
        close_port(n, PORT_THRIFT, "Stop listening to thrift clients");
    if (ports & PORT_NATIVE)
        close_port(n, PORT_NATIVE, "Stop listening for CQL clients");
    return end_connections(n, ports, END_CONNECTIONS_US);
}

bool co_fn node_stop_listeners(node *n, client_port ports)
{
    bool served = listeners_are_open(n, ports & PORT_NATIVE);
    bool ended = node_stop_listeners_quietly(n, ports);
    /* Only now, because a driver ignores DOWN for a node that still answers it. */
    if (served && !listeners_are_open(n, PORT_NATIVE))
        gossiper_set_serving(n->gossiper, false);
    return ended;
}

void co_fn node_stop_native_at_once(node *n)
{
    bool served = listeners_are_open(n, PORT_NATIVE);
    close_port(n, PORT_NATIVE,
               "Stop listening for CQL clients, without waiting for their requests");
    end_connections(n, PORT_NATIVE, 0);
    if (served)
        gossiper_set_serving(n->gossiper, false);
}
