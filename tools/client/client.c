#include "tools/client/client.h"

#include <stdio.h>

void client_init(client *c, const client_options *o, const volatile sig_atomic_t *interrupted)
{
    *c = (client){.options = o,
                  .user = o->user,
                  .password = o->password,
                  .protocol = o->thrift ? &client_protocol_thrift : &client_protocol_native};
    c->socket = (socket_tcp){.fd = -1, .interrupted = interrupted};
    arena_init(&c->arena, 64 << 10);
}

void client_done(client *c)
{
    socket_done(&c->socket);
    arena_done(&c->arena);
    channel_done(&c->channel);
    buf_done(&c->in);
    buf_done(&c->out);
}

int client_open(client *c, err_info *e)
{
    return socket_open(&c->socket, c->options, e);
}

void client_close(client *c)
{
    socket_done(&c->socket);
}

int client_query(client *c, bytes text, const client_params *params, client_result *ret,
                 err_info *e)
{
    *ret = (client_result){0};
    if (!client_is_open(c))
        return err_set(e, ERR_CLOSED, "not connected");
    arena_reset(&c->arena);
    int r = c->protocol->query(c, text, params, ret, e);
    if (r < 0 && !ret->from_server)
        socket_done(&c->socket);
    return r;
}

int client_find_column(const native_rows *rows, const char *name)
{
    for (unsigned i = 0; i < rows->n_columns; i++)
        if (!strcmp(rows->columns[i].name, name))
            return (int)i;
    return -1;
}

bytes client_value(const native_rows *rows, size_t row, const char *column)
{
    int i = row < rows->n_rows ? client_find_column(rows, column) : -1;
    return i < 0 ? BYTES_NULL : rows->values[row * rows->n_columns + (size_t)i];
}

static void copy_column(char *to, size_t size, const client_result *a, const char *column)
{
    bytes v = client_value(&a->rows, 0, column);
    snprintf(to, size, "%.*s", v.p ? (int)v.n : 1, v.p ? (const char *)v.p : "?");
}

/* An error response is ignored: the information is optional. */
static int read_server_info(client *c, err_info *e)
{
    client_params params = {.cl = CL_ONE};
    client_result a;
    int r = client_query(c,
                         BYTES_LIT("SELECT cluster_name, release_version, cql_version "
                                   "FROM system.local WHERE key = 'local'"),
                         &params, &a, e);
    copy_column(c->cluster, sizeof c->cluster, &a, "cluster_name");
    copy_column(c->release, sizeof c->release, &a, "release_version");
    copy_column(c->cql, sizeof c->cql, &a, "cql_version");
    return r < 0 && !a.from_server ? r : 0;
}

/* Falls back to older protocol versions while the server rejects them. */
static int handshake(client *c, err_info *e)
{
    int requested = c->options->protocol_version,
        version = requested ? requested : NATIVE_MAX_VERSION;
    for (;;) {
        int r = client_open(c, e);
        if (r == 0)
            r = c->protocol->handshake(c, version, e);
        if (r == 0 || !c->version_rejected || requested || version == NATIVE_MIN_VERSION)
            return r;
        socket_done(&c->socket);
        version--;
    }
}

int client_connect(client *c, err_info *e)
{
    int r = handshake(c, e);
    if (r == 0)
        r = read_server_info(c, e);
    if (r < 0)
        socket_done(&c->socket);
    return r;
}
