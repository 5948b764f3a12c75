/* The requests that this node exchanges with each peer. */
#include "gossip/messaging.h"
#include "server/inspect/virtual_tables/virtual_tables.h"

static void co_fn each_peer(virtual_rows *v, void (*put)(virtual_rows *v, const peer_traffic *t))
{
    map traffic = {.arena = v->a};
    for (unsigned i = 0; i < v->ring->n_endpoints; i++)
        if (i != v->ring->local)
            map_put(&traffic, bytes_str(v->ring->endpoints[i].address),
                    arena_new(v->a, peer_traffic));
    if (traffic.n)
        messaging_add_traffic(node_of(v)->messaging, v->x->rq.env, &traffic);
    for (unsigned i = 0; i < v->ring->n_endpoints; i++) {
        const endpoint *e = &v->ring->endpoints[i];
        bytes key[] = {virtual_inet_value(v, e->address), arena_be(v->a, e->storage_port, 4)};
        bytes clustering[] = {bytes_str(e->dc), bytes_str(e->rack)};
        if (i == v->ring->local || !key[0].p)
            continue;
        virtual_row(v, key, clustering);
        put(v, map_get(&traffic, bytes_str(e->address)));
    }
}

static void put_volume(virtual_rows *v, const char *name, message_volume x)
{
    virtual_int(v, arena_printf(v->a, "%s_count", name), (int64_t)x.n);
    virtual_int(v, arena_printf(v->a, "%s_bytes", name), (int64_t)x.bytes);
}

static void put_inbound(virtual_rows *v, const peer_traffic *t)
{
    put_volume(v, "received", t->received);
    put_volume(v, "scheduled", t->running);
    put_volume(
        v, "processed",
        (message_volume){t->received.n - t->running.n, t->received.bytes - t->running.bytes});
    virtual_int(v, "using_bytes", (int64_t)t->running.bytes);
}

static void put_outbound(virtual_rows *v, const peer_traffic *t)
{
    put_volume(v, "sent", t->links.sent);
    put_volume(v, "overload", t->links.overloaded);
    put_volume(v, "error", t->links.failed);
    put_volume(v, "pending", t->links.queued);
    virtual_int(v, "expired_count", (int64_t)t->links.timeouts);
    virtual_int(v, "using_bytes", (int64_t)t->unsent_bytes);
    virtual_int(v, "active_connections", (int64_t)t->connections);
    virtual_int(v, "connection_attempts", (int64_t)t->links.attempts);
    virtual_int(v, "successful_connection_attempts", (int64_t)t->links.connects);
}

void co_fn fill_internode_inbound(virtual_rows *v)
{
    each_peer(v, put_inbound);
}

void co_fn fill_internode_outbound(virtual_rows *v)
{
    each_peer(v, put_outbound);
}
