/* commands_clients.c: clientstats. */
#include <string.h>

#include "base/alloc.h"
#include "base/arena.h"
#include "tools/nodetool/commands.h"
#include "tools/nodetool/format.h"

enum { COLUMNS = 11, OF_VERSION = 2 };

/* The cells of a table, which owns them. */
typedef struct cells {
    const char **p;
    size_t n;
} cells;

static void add(arena *a, cells *to, const char *text)
{
    to->p = arena_grow(a, to->p, to->n, sizeof *to->p);
    to->p[to->n++] = arena_strdup(a, text);
}

static const char *options_text(json_t *options, arena *a)
{
    const char *name, *text = "";
    json_t *value;
    json_object_foreach(options, name, value)
    {
        char *shown autofree = text_printable(bytes_str(name));
        text =
            arena_printf(a, "%s%s%s=%s", text, *text ? ", " : "", shown, json_string_value(value));
    }
    return text;
}

static void put_connections(buf *out, const json_t *clients, bool with_options, arena *a)
{
    static const char *const head[COLUMNS] = {
        "Address",  "SSL",      "Cipher",      "Protocol",       "Version",       "User",
        "Keyspace", "Requests", "Driver-Name", "Driver-Version", "Client-Options"};
    size_t columns = with_options ? COLUMNS : COLUMNS - 1;
    cells all = {0};
    size_t i;
    json_t *c;
    for (i = 0; i < columns; i++)
        add(a, &all, head[i]);
    json_array_foreach(clients, i, c)
    {
        add(a, &all, arena_printf(a, "/%s:%lld", field_str(c, "address"), field_int(c, "port")));
        const char *tls = json_string_value(json_object_get(c, "tls"));
        const char *cipher = json_string_value(json_object_get(c, "cipher"));
        add(a, &all, tls ? "true" : "false");
        add(a, &all, cipher ? cipher : "undefined");
        add(a, &all, tls ? tls : "undefined");
        add(a, &all, arena_printf(a, "%lld", field_int(c, "protocol_version")));
        add(a, &all, field_str(c, "user"));
        add(a, &all, field_str(c, "keyspace"));
        add(a, &all, arena_printf(a, "%lld", field_int(c, "requests")));
        add(a, &all, field_str(c, "driver_name"));
        add(a, &all, field_str(c, "driver_version"));
        if (with_options)
            add(a, &all, options_text(json_object_get(c, "options"), a));
    }
    format_table(out, all.p, all.n / columns, columns);
    buf_str(out, "\n");
}

static bool is_told(const cells *all, const char *version, const char *address)
{
    for (size_t i = 0; i < all->n; i += OF_VERSION)
        if (!strcmp(all->p[i], version) && !strcmp(all->p[i + 1], address))
            return true;
    return false;
}

/* Those connected now: each address once for every version that it speaks. */
static void put_versions(buf *out, const json_t *clients, arena *a)
{
    cells all = {0};
    size_t i;
    json_t *c;
    add(a, &all, "Protocol-Version");
    add(a, &all, "IP-Address");
    json_array_foreach(clients, i, c)
    {
        const char *version = arena_printf(a, "%lld/v%lld", field_int(c, "protocol_version"),
                                           field_int(c, "protocol_version"));
        if (is_told(&all, version, field_str(c, "address")))
            continue;
        add(a, &all, version);
        add(a, &all, field_str(c, "address"));
    }
    buf_str(out, "Clients by protocol version\n\n");
    format_table(out, all.p, all.n / OF_VERSION, OF_VERSION);
}

static void put_users(buf *out, const json_t *clients)
{
    json_t *counts = json_object(), *c, *count;
    const char *name;
    size_t i;
    json_array_foreach(clients, i, c)
    {
        const char *user = field_str(c, "user");
        json_object_set_new(counts, user,
                            json_integer(1 + json_integer_value(json_object_get(counts, user))));
    }
    buf_printf(out, "Total connected clients: %zu\n\n%-9s %s\n", json_array_size(clients), "User",
               "Connections");
    json_object_foreach(counts, name, count)
        buf_printf(out, "%-9s %lld\n", name, (long long)json_integer_value(count));
    json_decref(counts);
}

static void put_clients(buf *out, const nodetool_options *o, const json_t *clients, arena *a)
{
    if (o->by_protocol)
        put_versions(out, clients, a);
    if (o->all)
        put_connections(out, clients, false, a);
    if (o->client_options)
        put_connections(out, clients, true, a);
    if (!o->by_protocol)
        put_users(out, clients);
}

int run_client_stats(session *s, err_info *err)
{
    json_t *answer;
    arena a;
    int r = session_get(s, API "clients", &answer, err);
    if (r < 0)
        return r;
    const json_t *clients = json_object_get(answer, "clients");
    arena_init(&a, 4096);
    if (s->options->clear_history) /* there is none: --by-protocol lists the connected clients */
        buf_str(&s->out, "Clearing connection history\n");
    else
        put_clients(&s->out, s->options, clients, &a);
    arena_done(&a);
    return 0;
}
