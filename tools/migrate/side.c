#include "tools/migrate/side.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/text.h"
#include "model/row/row.h"
#include "tools/client/pipeline.h"

enum { ATTEMPTS = 6, PAGE_BYTES = 2 << 20, PAGE_ROWS_FIRST = 8, PAGE_ROWS_MAX = 2048 };
enum { RATE_LIMITED_MAX = 100 }; /* attempts, 0.1 s apart */

/* ---- connections ---- */

static int name_side(const side *s, int r, err_info *e)
{
    if (r >= 0)
        return 0;
    const err_info why = *e;
    return err_set(e, r, "%s: %s", s->name, why.text);
}

void side_init(side *s, const char *name, const client_options *o, consistency cl)
{
    s->name = name;
    s->cl = cl;
    client_init(&s->client, o, NULL);
}

int side_connect(side *s, err_info *e)
{
    const client_options *o = s->client.options;
    err_info why;
    int r = client_is_open(&s->client) ? 0 : client_connect(&s->client, &why);
    if (r < 0)
        return err_set(e, r, "cannot connect to the %s at %s, port %d: %s", s->name, o->host,
                       o->port, why.text);
    return 0;
}

/* Sends the query and decodes a copy of the response in the arena. An error response is an error.
 */
static int exchange(side *s, const char *text, const native_params *params, arena *a,
                    native_response *ret, size_t *ret_bytes, err_info *e)
{
    client *node = &s->client;
    native_header h;
    bytes body;
    size_t at = channel_begin(&node->channel, OP_QUERY, 0);
    native_put_query(&node->channel.out, node->channel.version, bytes_str(text), params);
    channel_end(&node->channel, at);
    int r = channel_next(&node->channel, socket_deadline(node->options->request_timeout_s), &h,
                         &body, e);
    if (r >= 0) {
        *ret_bytes = body.n;
        r = native_read_response(&h, arena_copy(a, body), a, ret, e);
    }
    if (r < 0)
        client_close(node);
    else if (ret->opcode == OP_ERROR)
        r = err_set(e, ret->error.code, "%s", ret->error.text);
    return r;
}

int side_send(side *s, const char *text, const bytes *values, unsigned n, int64_t timestamp,
              arena *a, native_response *ret, err_info *e)
{
    const native_params params = {.cl = s->cl,
                                  .serial_cl = CL_SERIAL,
                                  .n_values = n,
                                  .values = (bytes *)values,
                                  .timestamp_us = timestamp};
    size_t n_bytes;
    int r = side_connect(s, e);
    if (r < 0)
        return r;
    for (int attempt = 1; (r = exchange(s, text, &params, a, ret, &n_bytes, e)) < 0 &&
                          error_is_rate_limit(e) && attempt < RATE_LIMITED_MAX;
         attempt++)
        clock_sleep_s(0.1);
    return name_side(s, r, e);
}

int side_execute(side *s, const char *text, err_info *e)
{
    const client_params params = {.cl = s->cl, .serial_cl = CL_SERIAL};
    client_result result;
    int r = side_connect(s, e);
    if (r < 0)
        return r;
    return name_side(s, client_query(&s->client, bytes_str(text), &params, &result, e), e);
}

int side_prepare(side *s, const char *text, unsigned n_markers, arena *a, native_prepared *ret,
                 err_info *e)
{
    int r = side_connect(s, e);
    if (r < 0)
        return r;
    return name_side(s, client_prepare(&s->client, bytes_str(text), n_markers, a, ret, e), e);
}

int side_version(const side *s)
{
    char *end;
    unsigned long major = strtoul(s->client.release, &end, 10);
    int version = (int)(major % 100 * 100 + (*end ? strtoul(end + 1, NULL, 10) % 100 : 0));
    return s->product == PRODUCT_DSE && version > 311 ? 311 : version;
}

/* ---- cursors ---- */

void cursor_open(cursor *c, side *s, const char *text)
{
    *c = (cursor){.side = s,
                  .text = text,
                  .params = {.cl = s->cl,
                             .serial_cl = CL_SERIAL,
                             .page_size = PAGE_ROWS_FIRST,
                             .timestamp_us = NO_TIMESTAMP}};
    arena_init(&c->page, 4096);
}

void cursor_open_system(cursor *c, side *s, const char *text, const char *first, const char *second,
                        arena *a)
{
    cursor_open(c, s, text);
    c->params.cl = CL_ONE;
    c->params.values = arena_array(a, bytes, 2);
    if (first)
        c->params.values[c->params.n_values++] = bytes_str(first);
    if (second)
        c->params.values[c->params.n_values++] = bytes_str(second);
}

/* Pages grow and shrink so that each has about PAGE_BYTES. */
static void resize_pages(cursor *c, size_t page_bytes)
{
    size_t fit = c->rows.n_rows * PAGE_BYTES / page_bytes, most = 4 * (size_t)c->params.page_size;
    most = most < PAGE_ROWS_MAX ? most : PAGE_ROWS_MAX;
    c->params.page_size = (int32_t)(fit < 1 ? 1 : fit < most ? fit : most);
}

static int read_page(cursor *c, err_info *e)
{
    native_response response;
    arena page;
    size_t page_bytes = 1;
    int r = side_connect(c->side, e);
    if (r < 0)
        return r;
    arena_init(&page, 4096);
    c->read_s = clock_mono_s();
    r = exchange(c->side, c->text, &c->params, &page, &response, &page_bytes, e);
    if (r == 0 && c->may_be_void && response.kind == RESULT_KIND_VOID)
        response.rows = (native_rows){0};
    else if (r == 0 && (response.kind != RESULT_KIND_ROWS || !response.rows.columns))
        r = err_set(e, ERR_PROTOCOL, "the response to a query has no rows");
    else if (r == 0 && c->n_columns && response.rows.n_columns != c->n_columns)
        r = err_set(e, ERR_PROTOCOL, "the response to a query has other columns");
    if (r < 0) {
        arena_done(&page);
        return name_side(c->side, r, e);
    }
    arena_done(&c->page);
    c->page = page;
    c->rows = response.rows;
    c->params.paging_state = c->rows.paging_state;
    c->next = 0;
    c->started = true;
    if (c->rows.paging_state.p)
        resize_pages(c, page_bytes);
    return 0;
}

/* Codes 0x1000 to 0x1fff are unavailable, overloaded, timeouts and replica failures. */
static bool is_transient(const cursor *c)
{
    return !client_is_open(&c->side->client) || err_cql_code(c->error.code) >> 12 == 1;
}

static bool fetch(cursor *c)
{
    for (int attempt = 1; read_page(c, &c->error) < 0; attempt++) {
        if (attempt == ATTEMPTS || !is_transient(c) ||
            (c->is_probe && c->error.code == ERR_READ_FAILURE))
            return false;
        c->params.page_size = (c->params.page_size + 3) / 4;
        clock_sleep_s(0.1 * (1 << attempt));
    }
    const bool is_refused = c->check_page && c->rows.n_rows && c->check_page(c, &c->error) < 0;
    if (is_refused)
        c->next = c->rows.n_rows;
    else
        c->error.code = 0;
    return !is_refused;
}

bool cursor_next(cursor *c)
{
    c->row = NULL;
    while (c->next == c->rows.n_rows)
        if (c->error.code || (c->started && !c->rows.paging_state.p) || !fetch(c))
            return false;
    c->row = c->rows.values + c->next++ * c->rows.n_columns;
    return true;
}

int cursor_close(cursor *c, err_info *e)
{
    arena_done(&c->page);
    if (c->error.code)
        *e = c->error;
    return c->error.code;
}

bytes cursor_value(const cursor *c, const char *name, const type **ret_type)
{
    int i = client_find_column(&c->rows, name);
    if (i >= 0 && ret_type)
        *ret_type = c->rows.columns[i].type;
    return i < 0 ? BYTES_NULL : c->row[i];
}

const char *cursor_text(const cursor *c, const char *name, arena *a)
{
    bytes value = cursor_value(c, name, NULL);
    return value.p ? arena_str(a, value) : "";
}

bool cursor_flag(const cursor *c, const char *name)
{
    bytes value = cursor_value(c, name, NULL);
    return value.n && value.p[0];
}

const char **cursor_texts(const cursor *c, const char *name, arena *a)
{
    const type *t;
    bytes value = cursor_value(c, name, &t), item;
    const char **texts = arena_array(a, const char *, value.n / 4 + 1);
    elements it;
    if (value.p && type_is_collection(t) && elements_open(t, value, &it, NULL) == 0)
        for (size_t n = 0; elements_next(&it, &item); n++)
            texts[n] = arena_str(a, item);
    return texts;
}

const char *cursor_map_value(const cursor *c, const char *name, const char *key, arena *a)
{
    for (const char **pair = cursor_texts(c, name, a); pair[0] && pair[1]; pair += 2)
        if (!strcmp(pair[0], key))
            return pair[1];
    return NULL;
}

bool cursor_has_table_flag(const cursor *c, const char *flag, arena *a)
{
    const char **flags = cursor_texts(c, "flags", a);
    while (*flags && strcmp(*flags, flag) != 0)
        flags++;
    return *flags;
}

/* ---- settings and roles ---- */

const char *side_setting(side *s, const char *name, arena *a, err_info *e)
{
    cursor c;
    cursor_open_system(&c, s, "SELECT value FROM system_views.settings WHERE name = ?", name, NULL,
                       a);
    const char *value = cursor_next(&c) ? cursor_text(&c, "value", a) : "";
    return cursor_close(&c, e) < 0 ? NULL : value;
}

int side_has_row(side *s, const char *query, const char *flag, arena *a, err_info *e)
{
    cursor c;
    bool found = false;
    cursor_open_system(&c, s, query, NULL, NULL, a);
    c.may_be_void = true; /* as Cassandra answers an empty LIST */
    while (!found && cursor_next(&c))
        found = !flag || cursor_flag(&c, flag);
    int r = cursor_close(&c, e);
    return r < 0 ? r : found;
}

int side_is_superuser(side *s, arena *a, err_info *e)
{
    const char *role = text_quote(a, s->client.options->user, '\'');
    return side_has_row(s, arena_printf(a, "LIST ROLES OF %s", role), "super", a, e);
}

/* ---- CQL text ---- */

const char *qualified(arena *a, const char *keyspace, const char *name)
{
    return arena_printf(a, "%s.%s", text_quote(a, keyspace, '"'), text_quote(a, name, '"'));
}
