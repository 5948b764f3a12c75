#include "server/core/workers.h"

#include "base/must.h"
#include "server/core/node.h"

void worker_add(worker *w, connection *c, stream *s, client_port port)
{
    c->worker = w;
    c->stream = s;
    c->port = port;
    c->closing = !(port == PORT_NATIVE ? w->native : w->thrift); /* the listener has just closed */
    list_push(&w->connections, &c->link);
    tally_add(&w->stats.connections, 1);
}

void worker_remove(worker *w, connection *c)
{
    list_remove(&c->link);
    connection_log_out(c);
    tally_add(&w->stats.connections, -1);
}

void connection_shut(connection *c)
{
    if (!c->closing)
        stream_shut(c->stream);
    c->closing = true;
}

void connection_log_out(connection *c)
{
    c->session = session_leave(c->session);
    c->user = user_unref(c->user);
}

typedef struct visit {
    worker *worker;
    void (*fn)(worker *w, void *arg);
    void *arg;
} visit;

static void co_fn visit_run(void *arg)
{
    visit *v = arg;
    v->fn(v->worker, v->arg);
}

void co_fn workers_visit(node *n, void (*fn)(worker *w, void *arg), void *arg)
{
    must_be(n, NODE_MAGIC);
    for (unsigned i = 0; i < n->n_workers; i++)
        env_call(env_here(), n->workers[i].env, visit_run, &(visit){&n->workers[i], fn, arg});
}
