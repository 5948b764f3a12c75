#include "server/native/clients.h"

#include <stdlib.h>

#include "base/must.h"
#include "base/unicode.h"
#include "server/core/workers.h"
#include "server/native/connection.h"

static native_client client_of(const native_connection *c, arena *a)
{
    native_client client = {
        .address = arena_strdup(a, stream_peer_ip(c->stream)),
        .port = (uint16_t)atoi(strrchr(c->peer, ':') + 1),
        .version = c->version,
        .ready = c->ready,
        .keyspace = arena_strdup(a, c->client.keyspace),
        .user = arena_strdup(a, user_name(c->base.user)),
        .requests = c->requests,
    };
    stream_is_secure(c->stream, &client.tls, &client.cipher);
    const native_header h = {.version = (uint8_t)c->version, .opcode = OP_STARTUP};
    native_request q;
    if (native_read_request(&h, arena_copy(a, buf_view(&c->startup)), a, &q, NULL) == 0)
        client.options = q.startup;
    return client;
}

static void list_here(worker *w, void *arg)
{
    native_clients *to = arg;
    const list *all = &w->connections;
    for (const list *l = all->next; l != all; l = l->next) {
        const connection *c = container_of(l, connection, link);
        if (!c->native)
            continue;
        to->at = arena_grow(to->arena, to->at, to->n, sizeof *to->at);
        to->at[to->n++] = client_of(container_of(c, native_connection, base), to->arena);
    }
}

void co_fn native_list_clients(node *n, native_clients *to)
{
    workers_visit(n, list_here, to);
}

const char *native_client_option(const native_client *c, const char *name, arena *a)
{
    for (unsigned i = 0; i < c->options.n; i++)
        if (bytes_eq_str(c->options.names[i], name))
            return unicode_valid_copy(a, c->options.values[i]);
    return NULL;
}
