#include "tools/loader/cluster.h"

#include <stdlib.h>

#include "base/alloc.h"

void cluster_init(cluster *c, const loader_options *o, size_t first_host)
{
    *c = (cluster){.options = o, .host = first_host, .where = o->client};
    client_init(&c->client, &c->where, NULL);
}

void cluster_forget_schema(cluster *c)
{
    c->schema = schema_unref(c->schema);
    free(c->keyspace);
    c->keyspace = NULL;
}

void cluster_done(cluster *c)
{
    cluster_forget_schema(c);
    client_done(&c->client);
}

int cluster_connect(cluster *c, err_info *err)
{
    const loader_options *o = c->options;
    err_info why = {0};
    for (size_t tried = 0; tried < o->hosts.n && !client_is_open(&c->client); tried++) {
        const loader_host *h = &o->hosts.p[c->host % o->hosts.n];
        c->where.host = h->name;
        c->where.port = h->port;
        if (client_connect(&c->client, &why) < 0) {
            client_close(&c->client);
            c->host++;
        }
        if (why.code == ERR_BAD_CREDENTIALS) /* more attempts would lock the role out */
            break;
    }
    return client_is_open(&c->client) ? 0
                                      : err_set(err, why.code, "cannot connect to %s port %d: %s",
                                                c->where.host, c->where.port, why.text);
}

static int build_schema(bytes body, arena *a, schema **ret, err_info *err)
{
    schema *fixed = schema_system(PARTITIONER_MURMUR3); /* for the shapes of its tables */
    schema_rows rows = {.n_tables = SCHEMA_SOURCES};
    reader in = reader_of(body);
    int r = 0;
    for (unsigned i = 0; i < SCHEMA_SOURCES && r == 0; i++) {
        read_result *result = arena_new(a, read_result);
        r = read_result_decode(rd_take(&in, rd_be32(&in)), a, result, err);
        rows.tables[i].table = schema_table(fixed, "system_schema", schema_sources[i]);
        rows.tables[i].result = result;
    }
    if (r == 0)
        r = schema_build(PARTITIONER_MURMUR3, &rows, NULL, 0, ret, err);
    schema_unref(fixed);
    return r;
}

int cluster_request(cluster *c, native_opcode opcode, bytes body, bytes *ret, err_info *err)
{
    channel *ch = &c->client.channel;
    native_header h;
    native_response response;
    size_t at = channel_begin(ch, opcode, 0);
    buf_bytes(&ch->out, body);
    channel_end(ch, at);
    arena_reset(&c->client.arena);
    int r = channel_next(ch, socket_deadline(c->where.request_timeout_s), &h, ret, err);
    if (r < 0)
        client_close(&c->client);
    if (r < 0 || h.opcode != OP_ERROR)
        return r < 0 ? r : 0;
    if (native_read_response(&h, *ret, &c->client.arena, &response, err) < 0 ||
        response.error.code == ERR_PROTOCOL)
        return err_set(
            err, ERR_NOT_SUPPORTED,
            "%s port %d does not accept bulk loads: it is not Ilion, or an older release",
            c->where.host, c->where.port);
    *err = response.error;
    return err->code;
}

static int fetch_schema(cluster *c, const char *keyspace, err_info *err)
{
    buf body = {0};
    bytes rows;
    native_put_string(&body, bytes_str(keyspace));
    int r = cluster_request(c, OP_LOAD_SCHEMA, buf_view(&body), &rows, err);
    buf_done(&body);
    return r < 0 ? r : build_schema(rows, &c->client.arena, &c->schema, err);
}

int cluster_schema(cluster *c, const char *keyspace, const schema **ret, err_info *err)
{
    int r = 0;
    if (c->keyspace && strcmp(c->keyspace, keyspace) != 0)
        cluster_forget_schema(c);
    /* One attempt more than there are hosts: the connection may have been idle for long. */
    for (size_t tried = 0; !c->schema && tried <= c->options->hosts.n; tried++) {
        r = cluster_connect(c, err);
        if (r < 0)
            return r;
        r = fetch_schema(c, keyspace, err);
        if (r < 0) {
            client_close(&c->client);
            c->host++;
        }
    }
    if (r == 0 && !c->keyspace)
        c->keyspace = xstrdup(keyspace);
    if (r == 0)
        *ret = c->schema;
    return r;
}
