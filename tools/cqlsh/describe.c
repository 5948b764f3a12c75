/* describe.c: DESCRIBE, which the server answers with rows, in the shape that cqlsh gives it. */
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/unicode.h"
#include "tools/cqlsh/parse/omitted.h"
#include "tools/cqlsh/shell.h"

enum { SCREEN_WIDTH = 80 };

static bytes value(const client_result *a, size_t row, const char *column)
{
    bytes v = client_value(&a->rows, row, column);
    return v.p ? v : BYTES_EMPTY;
}

static void put_line(buf *out, const char *before, bytes text, const char *after)
{
    buf_str(out, before);
    buf_bytes(out, text);
    buf_str(out, after);
}

/* Names of rows [from, to) in columns. */
static void put_names(shell *s, const client_result *a, size_t from, size_t to)
{
    bytes *names = arena_array(&s->arena, bytes, to - from);
    for (size_t i = from; i < to; i++) {
        buf shown = {0};
        unicode_put_printable(&shown, value(a, i, "name"), "");
        names[i - from] = buf_finish(&shown, &s->arena);
    }
    names_put(&s->out, names, to - from, SCREEN_WIDTH);
}

static void show_keyspaces(shell *s, const client_result *a)
{
    buf_u8(&s->out, '\n');
    put_names(s, a, 0, a->rows.n_rows);
    buf_u8(&s->out, '\n');
}

/* The keyspaces' names stand above, unless one is in use. */
static void show_list(shell *s, const client_result *a)
{
    for (size_t from = 0, to; from < a->rows.n_rows; from = to) {
        bytes ks = value(a, from, "keyspace_name");
        for (to = from + 1; to < a->rows.n_rows; to++)
            if (!bytes_eq(value(a, to, "keyspace_name"), ks))
                break;
        buf_u8(&s->out, '\n');
        if (!s->keyspace) {
            put_line(&s->out, "Keyspace ", ks, "\n---------");
            for (size_t i = 0; i < ks.n; i++)
                buf_u8(&s->out, '-');
            buf_u8(&s->out, '\n');
        }
        put_names(s, a, from, to);
    }
    if (a->rows.n_rows)
        buf_u8(&s->out, '\n');
}

static void put_owners(buf *out, const type *list, bytes owners, const char *quote)
{
    elements it;
    bytes owner;
    buf_u8(out, '[');
    if (type_is_collection(list))
        elements_open(list, owners, &it, NULL);
    for (int i = 0; type_is_collection(list) && elements_next(&it, &owner); i++) {
        buf_printf(out, "%s%s", i ? ", " : "", quote);
        put_line(out, "", owner, quote);
    }
    buf_str(out, "]\n");
}

static void put_ranges(buf *out, const type *t, bytes map)
{
    elements it;
    bytes token, owners;
    buf_str(out, "Range ownership:\n");
    elements_open(t, map, &it, NULL);
    while (elements_next(&it, &token) && elements_next(&it, &owners)) {
        buf_printf(out, " %39.*s  ", (int)token.n, token.p ? (const char *)token.p : "");
        put_owners(out, t->args[1], owners, "");
    }
    buf_u8(out, '\n');
}

static void show_cluster(shell *s, const client_result *a)
{
    for (size_t row = 0; row < a->rows.n_rows; row++) {
        put_line(&s->out, "\nCluster: ", value(a, row, "cluster"), "\n");
        put_line(&s->out, "Partitioner: ", value(a, row, "partitioner"), "\n");
        put_line(&s->out, "Snitch: ", value(a, row, "snitch"), "\n\n");
        int i = client_find_column(&a->rows, "range_ownership");
        if (i >= 0 && a->rows.columns[i].type->kind == TYPE_MAP)
            put_ranges(&s->out, a->rows.columns[i].type, value(a, row, "range_ownership"));
    }
}

static void put_statement(shell *s, bytes text)
{
    bytes omitted = omitted_table_name(text);
    buf_u8(&s->out, '\n');
    if (omitted.p && omitted_table_put(&s->out, text))
        unicode_fprintf(stderr,
                        "Warning: the server describes the compact table %.*s only as a comment. "
                        "It is shown as a statement; columns that only Thrift can see are not.\n",
                        (int)omitted.n, (const char *)omitted.p);
    else
        buf_bytes(&s->out, text);
    buf_u8(&s->out, '\n');
}

static void show_statements(shell *s, const client_result *a)
{
    for (size_t row = 0; row < a->rows.n_rows; row++)
        put_statement(s, value(a, row, "create_statement"));
}

/* CQL has no escapes in strings and names, so only output that nobody reads can be exact. */
static void escape_for_screen(shell *s)
{
    buf shown = {0};
    if (s->capture || !shell_shows_on_screen(s))
        return;
    unicode_put_printable(&shown, buf_view(&s->out), "\t\n");
    buf_done(&s->out);
    s->out = shown;
}

void shell_describe(shell *s, bytes text, const command_line *c)
{
    static const struct {
        const char *what;
        void (*show)(shell *s, const client_result *a);
    } shapes[] = {{"KEYSPACES", show_keyspaces}, {"TABLES", show_list},
                  {"COLUMNFAMILIES", show_list}, {"TYPES", show_list},
                  {"FUNCTIONS", show_list},      {"AGGREGATES", show_list},
                  {"CLUSTER", show_cluster},     {NULL, show_statements}};
    client_params params = {.cl = CL_ONE, .serial_cl = s->serial_cl};
    client_result a;
    err_info e;
    unsigned i = 0;
    int r = shell_query(s, text, &params, &a, &e, false);
    if (r < 0 && a.from_server && e.code != ERR_SYNTAX) {
        shell_fail(s, "%s", e.text);
        return;
    }
    if (r < 0)
        shell_tell(s, &a, &e);
    while (shapes[i].what && (c->n == 0 || strcasecmp(c->words[0], shapes[i].what)))
        i++;
    if (r == 0 && a.has_rows)
        shapes[i].show(s, &a);
    escape_for_screen(s);
}

/* ---- SHOW REPLICAS ---- */

/* The range that ends at the token or behind it; behind the last comes the first again. */
static void put_replicas(buf *out, const type *t, bytes map, int64_t token)
{
    elements it;
    bytes end, owners, found = BYTES_NULL, first = BYTES_NULL;
    int64_t nearest = INT64_MAX, least = INT64_MAX;
    elements_open(t, map, &it, NULL);
    while (elements_next(&it, &end) && elements_next(&it, &owners)) {
        char text[32];
        snprintf(text, sizeof text, "%.*s", (int)end.n, (const char *)end.p);
        int64_t here = strtoll(text, NULL, 10);
        if (!first.p || here < least) {
            first = owners;
            least = here;
        }
        if (here >= token && (!found.p || here < nearest)) {
            found = owners;
            nearest = here;
        }
    }
    put_owners(out, t->args[1], found.p ? found : first, "'");
}

static bool ask_cluster(shell *s, client_result *ret)
{
    const client_params params = {.cl = CL_ONE};
    err_info e;
    return shell_query(s, BYTES_LIT("DESCRIBE CLUSTER"), &params, ret, &e, true) == 0;
}

void shell_show_replicas(shell *s, const char *token, const char *keyspace)
{
    client_result a;
    char *end, *before = s->keyspace;
    err_info e;
    int64_t value = strtoll(token, &end, 10);
    if (*end) {
        shell_fail(s, "Improper SHOW command.");
        return;
    }
    s->keyspace = keyspace ? arena_strdup(&s->arena, keyspace) : before;
    if (keyspace && shell_use(s, &e) < 0)
        shell_fail(s, "%s", e.text);
    else if (ask_cluster(s, &a)) {
        const native_rows *r = &a.rows;
        int i = client_find_column(r, "range_ownership");
        if (r->n_rows && i >= 0 && r->columns[i].type->kind == TYPE_MAP)
            put_replicas(&s->out, r->columns[i].type, r->values[i], value);
        else
            buf_str(&s->out, "[]\n");
    }
    s->keyspace = before;
    if (keyspace && before && shell_use(s, &e) < 0)
        shell_fail(s, "%s", e.text);
}
