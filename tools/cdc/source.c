/* source.c: see source.h. */
#include "tools/cdc/source.h"

#include "base/clock.h"
#include "base/unicode.h"
#include "model/cdc/cdc_options.h"

enum { PAGE_ROWS = 5000, RETRY_MS = 1000, SLEEP_MS = 1000, BAD_CREDENTIALS = 0x100 };

void source_init(source *s, const follow_options *o, const volatile sig_atomic_t *interrupted)
{
    *s = (source){o, interrupted};
    client_init(&s->client, o->nodes, interrupted);
}

void source_done(source *s)
{
    client_done(&s->client);
}

void source_pause_ms(const source *s, int64_t ms)
{
    for (; ms > 0 && !*s->interrupted; ms -= SLEEP_MS)
        clock_sleep_s((double)(ms < SLEEP_MS ? ms : SLEEP_MS) / 1000);
}

/* ---- queries ---- */

static int connect_any(source *s, err_info *e)
{
    err_info why;
    for (unsigned tried = 1; !client_is_open(&s->client); tried++) {
        const client_options *o = &s->o->nodes[s->node++ % s->o->n_nodes];
        s->client.options = o;
        int r = client_connect(&s->client, &why);
        if (r < 0 && tried == s->o->n_nodes)
            return err_set(e, r, "cannot connect to %s, port %d: %s", o->host, o->port, why.text);
    }
    return 0;
}

/* Codes 0x1000 to 0x1fff are unavailable, overloaded, timeouts and replica failures. */
static bool is_transient(const source *s, int code)
{
    return client_is_open(&s->client) ? err_cql_code(code) >> 12 == 1
                                      : s->has_worked && err_cql_code(code) != BAD_CREDENTIALS;
}

/* After a failure the page is smaller, because its size may have been the cause. */
static int read_page(source *s, const char *text, client_params *p, client_result *ret, err_info *e)
{
    for (bool failed = false;; failed = true) {
        int r = connect_any(s, e);
        if (r == 0)
            r = client_query(&s->client, bytes_str(text), p, ret, e);
        if (*s->interrupted)
            return ERR_CANCELLED;
        if (r == 0 && failed)
            fputs("ilion-cdc: reading again\n", stderr);
        s->has_worked |= r == 0;
        if (r == 0 || !is_transient(s, r))
            return r;
        if (!failed)
            unicode_fprintf(stderr, "ilion-cdc: %s; retrying\n", e->text);
        p->page_size = (p->page_size + 3) / 4;
        client_close(&s->client);
        source_pause_ms(s, RETRY_MS);
    }
}

int source_read(source *s, const paged_query *q, err_info *e)
{
    client_params p = {.cl = q->cl, .serial_cl = CL_SERIAL, .page_size = PAGE_ROWS};
    client_result result;
    buf state = {0};
    int r;
    while ((r = read_page(s, q->text, &p, &result, e)) == 0) {
        state.n = 0;
        buf_bytes(&state, result.rows.paging_state);
        p.paging_state = buf_view(&state);
        p.page_size += p.page_size < PAGE_ROWS / 2 ? p.page_size : 0;
        r = result.has_rows ? q->fn(q->arg, &result.rows, e)
                            : err_set(e, ERR_PROTOCOL, "the response to a query has no rows");
        if (r < 0 || !state.n)
            break;
    }
    buf_done(&state);
    return r;
}

/* ---- the schema ---- */

typedef struct schema_reader {
    arena *arena;
    log_status *status;
    map *columns;
} schema_reader;

static int read_schema(source *s, const char *select, page_fn *fn, schema_reader *to, err_info *e)
{
    const char *text =
        arena_printf(to->arena, "%s WHERE keyspace_name = '%s' AND table_name = '%s'", select,
                     s->o->keyspace, s->o->table);
    return source_read(s, &(paged_query){text, CL_ONE, fn, to}, e);
}

static int take_status(void *arg, const native_rows *page, err_info *e)
{
    schema_reader *to = arg;
    cdc_extension x;
    elements it;
    if (!page->n_rows)
        return 0;
    if (page->n_columns != 2 || page->values[0].n != 8)
        return err_set(e, ERR_PROTOCOL, "the node has not reported its time");
    to->status->now_ms = (int64_t)get_be64(page->values[0].p);
    int r = elements_open(page->columns[1].type, page->values[1], &it, e);
    while (r == 0 && elements_next(&it, &x.name) && elements_next(&it, &x.value))
        cdc_extension_decode(x, to->arena, &to->status->options);
    return r;
}

int source_status(source *s, log_status *ret, err_info *e)
{
    const follow_options *o = s->o;
    log_status found = {0};
    arena a;
    arena_init(&a, 1024);
    int r = read_schema(s, "SELECT toUnixTimestamp(now()), extensions FROM system_schema.tables",
                        take_status, &(schema_reader){&a, &found}, e);
    arena_done(&a);
    if (r < 0)
        return r;
    if (!found.now_ms)
        return err_set(e, ERR_NOT_FOUND, "table %s.%s does not exist", o->keyspace, o->table);
    if (!found.options.enabled)
        return err_set(e, ERR_NOT_FOUND,
                       "CDC is not enabled on %s.%s. Enable it with ALTER TABLE ... WITH cdc = "
                       "{'enabled': true}",
                       o->keyspace, o->table);
    *ret = found;
    return 0;
}

static int take_columns(void *arg, const native_rows *page, err_info *e)
{
    schema_reader *to = arg;
    if (page->n_columns != 4)
        return err_set(e, ERR_PROTOCOL, "the response to a query has other columns");
    for (const bytes *v = page->values; v < page->values + 4 * page->n_rows; v += 4) {
        base_column *c = arena_new(to->arena, base_column);
        c->in_partition_key = bytes_eq_str(v[1], "partition_key");
        c->is_key = c->in_partition_key || bytes_eq_str(v[1], "clustering");
        c->is_static = bytes_eq_str(v[1], "static");
        c->position = v[2].n == 4 ? (int32_t)get_be32(v[2].p) : -1;
        c->is_list = v[3].n > 5 && !memcmp(v[3].p, "list<", 5);
        map_put(to->columns, arena_copy(to->arena, v[0]), c);
    }
    return 0;
}

int source_columns(source *s, arena *a, map *ret, err_info *e)
{
    *ret = (map){.arena = a};
    return read_schema(s, "SELECT column_name, kind, position, type FROM system_schema.columns",
                       take_columns, &(schema_reader){a, .columns = ret}, e);
}
