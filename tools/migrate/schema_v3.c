/* schema_v3.c: builds CREATE statements from the system_schema tables of Cassandra 3, and of the
 * releases of ScyllaDB and DSE that have no DESCRIBE statement. */
#include "base/text.h"
#include "tools/cqlsh/parse/lex.h"
#include "tools/migrate/schema.h"

typedef struct builder {
    migration *m;
    side *source;
    arena *arena;
    const char *keyspace, *name;
    cursor row; /* of the definition */
    buf out;
} builder;

typedef struct declared {
    const char *name, *kind, *type, *order;
    uint32_t position;
} declared;
typedef vec(declared) declared_list;

static const char *text(builder *b, const char *name)
{
    return cursor_text(&b->row, name, b->arena);
}

static const char *identifier(builder *b, const char *name)
{
    return text_quote(b->arena, text(b, name), '"');
}

static const char *full_name(builder *b)
{
    return qualified(b->arena, b->keyspace, b->name);
}

/* Appends "name = literal AND " for each of the options that the row has. */
static void put_options(builder *b, const char *const *names)
{
    const type *t;
    for (; *names; names++) {
        bytes value = cursor_value(&b->row, *names, &t);
        if (!value.p || type_validate(t, value, NULL) < 0)
            continue;
        buf_printf(&b->out, "%s = ", *names);
        type_print(&b->out, t, value, true);
        buf_str(&b->out, " AND ");
    }
    b->out.n -= strlen(" AND ");
}

/* "(name type, ...)" from two lists; names: NULL for types alone. */
static void put_fields(builder *b, const char *names, const char *types)
{
    const char **n = cursor_texts(&b->row, names ? names : "", b->arena),
               **t = cursor_texts(&b->row, types, b->arena);
    buf_str(&b->out, " (");
    for (size_t i = 0; t[i]; i++)
        buf_printf(&b->out, "%s%s %s", i ? ", " : "", *n ? text_quote(b->arena, *n++, '"') : "",
                   t[i]);
    buf_str(&b->out, ")");
}

static void put_keyspace(builder *b)
{
    buf_printf(&b->out, "CREATE KEYSPACE %s WITH ", text_quote(b->arena, b->name, '"'));
    put_options(b, (const char *const[]){"replication", "durable_writes", NULL});
}

static void put_type(builder *b)
{
    buf_printf(&b->out, "CREATE TYPE %s", full_name(b));
    put_fields(b, "field_names", "field_types");
}

static void put_function(builder *b)
{
    buf_printf(&b->out, "CREATE FUNCTION %s", full_name(b));
    put_fields(b, "argument_names", "argument_types");
    buf_printf(&b->out, " %s ON NULL INPUT RETURNS %s LANGUAGE %s AS %s",
               cursor_flag(&b->row, "called_on_null_input") ? "CALLED" : "RETURNS NULL",
               text(b, "return_type"), text(b, "language"),
               text_quote(b->arena, text(b, "body"), '\''));
}

static void put_aggregate(builder *b)
{
    buf_printf(&b->out, "CREATE AGGREGATE %s", full_name(b));
    put_fields(b, NULL, "argument_types");
    buf_printf(&b->out, " SFUNC %s STYPE %s", identifier(b, "state_func"), text(b, "state_type"));
    if (*text(b, "final_func"))
        buf_printf(&b->out, " FINALFUNC %s", identifier(b, "final_func"));
    if (*text(b, "initcond"))
        buf_printf(&b->out, " INITCOND %s", text(b, "initcond"));
}

/* ScyllaDB stores a column's name without quotes, and the columns of a local index as JSON:
 * {"pk":["p"],"ck":["v"]}. */
static const char *scylla_target(builder *b, const char *stored)
{
    if (*stored != '{')
        return strpbrk(stored, "(\"") ? stored : text_quote(b->arena, stored, '"');
    buf out = {0};
    lex_token t;
    bool in_list = false;
    int lists = 0;
    for (size_t at = 0; lex_next_word(bytes_str(stored), &at, &t);)
        if (bytes_eq_str(t.text, "[") || bytes_eq_str(t.text, "]")) {
            in_list = !in_list;
            buf_str(&out, lists > 0 ? "" : in_list ? "(" : "), ");
            lists += !in_list;
        } else if (in_list) {
            buf_bytes(&out, t.text);
        }
    return buf_finish_str(&out, b->arena);
}

static void put_index(builder *b)
{
    const char *target = "", *class = NULL;
    buf with = {0};
    for (const char **o = cursor_texts(&b->row, "options", b->arena); o[0] && o[1]; o += 2)
        if (!strcmp(o[0], "target"))
            target = b->source->product == PRODUCT_SCYLLA ? scylla_target(b, o[1]) : o[1];
        else if (!strcmp(o[0], "class_name"))
            class = o[1];
        else
            buf_printf(&with, "%s%s: %s", with.n ? ", " : "", text_quote(b->arena, o[0], '\''),
                       text_quote(b->arena, o[1], '\''));
    buf_printf(&b->out, "CREATE %sINDEX %s ON %s (%s)", class ? "CUSTOM " : "",
               text_quote(b->arena, b->name, '"'),
               qualified(b->arena, b->keyspace, text(b, "table_name")), target);
    if (class)
        buf_printf(&b->out, " USING %s WITH OPTIONS = {%s}", text_quote(b->arena, class, '\''),
                   buf_finish_str(&with, b->arena));
    buf_done(&with);
}

/* ---- tables and views ---- */

static int by_position(const void *a, const void *b)
{
    const declared *x = a, *y = b;
    return (x->position > y->position) - (x->position < y->position);
}

/* A compact table that is not dense stores its columns as static ones, beside two hidden ones. An
 * error ends the cursor of the definitions. */
static declared_list read_columns(builder *b, bool static_compact)
{
    arena *a = b->arena;
    declared_list list = {0};
    cursor c;
    cursor_open_system(
        &c, b->source,
        "SELECT * FROM system_schema.columns WHERE keyspace_name = ? AND table_name = ?",
        b->keyspace, b->name, a);
    while (cursor_next(&c)) {
        bytes position = cursor_value(&c, "position", NULL);
        declared d = {text_quote(a, cursor_text(&c, "column_name", a), '"'),
                      cursor_text(&c, "kind", a), cursor_text(&c, "type", a),
                      cursor_text(&c, "clustering_order", a),
                      position.n == 4 ? get_be32(position.p) : 0};
        if (static_compact && !strcmp(d.kind, "static"))
            d.kind = "regular";
        else if (static_compact ? strcmp(d.kind, "partition_key") != 0 : !strcmp(d.type, "empty"))
            continue;
        vec_push(&list, d);
    }
    cursor_close(&c, &b->row.error);
    if (list.n)
        qsort(list.p, list.n, sizeof *list.p, by_position);
    return list;
}

/* The names of the columns of a kind, or with NULL of all. */
static const char *names_of(builder *b, const declared_list *list, const char *kind, bool order)
{
    buf out = {0};
    for (const declared *d = list->p; d < list->p + list->n; d++)
        if (!kind || !strcmp(d->kind, kind))
            buf_printf(&out, "%s%s %s", out.n ? ", " : "", d->name, order ? d->order : "");
    return buf_finish_str(&out, b->arena);
}

/* ScyllaDB and DSE keep further options there, each in a binary form of its own. */
static void warn_of_extensions(builder *b)
{
    const char **pairs = cursor_texts(&b->row, "extensions", b->arena);
    for (; pairs[0] && pairs[1]; pairs += 2)
        migrate_warning(b->m, arena_printf(b->arena,
                                           "table %s.%s: option %s is not copied, because the "
                                           "source does not reveal its value",
                                           b->keyspace, b->name, pairs[0]));
}

static void put_key_and_options(builder *b, const declared_list *list, const char *between)
{
    static const char *const options[] = {"default_time_to_live",
                                          "bloom_filter_fp_chance",
                                          "caching",
                                          "cdc",
                                          "comment",
                                          "compaction",
                                          "compression",
                                          "crc_check_chance",
                                          "gc_grace_seconds",
                                          "max_index_interval",
                                          "memtable_flush_period_in_ms",
                                          "min_index_interval",
                                          "speculative_retry",
                                          "additional_write_policy",
                                          "read_repair",
                                          "nodesync", /* of DSE */
                                          NULL};
    warn_of_extensions(b);
    const char *clustering = names_of(b, list, "clustering", false);
    buf_printf(&b->out, "PRIMARY KEY ((%s)%s%s)%s", names_of(b, list, "partition_key", false),
               *clustering ? ", " : "", clustering, between);
    if (*clustering)
        buf_printf(&b->out, "CLUSTERING ORDER BY (%s) AND ", names_of(b, list, "clustering", true));
    put_options(b, *text(b, "view_name") ? options + 1 : options); /* a view has no default TTL */
}

static void put_table(builder *b)
{
    bool dense = cursor_has_table_flag(&b->row, "dense", b->arena),
         compound = cursor_has_table_flag(&b->row, "compound", b->arena);
    if (cursor_has_table_flag(&b->row, "super", b->arena))
        return;
    declared_list list = read_columns(b, !dense && !compound);
    buf_printf(&b->out, "CREATE TABLE %s (", full_name(b));
    for (const declared *d = list.p; d < list.p + list.n; d++)
        buf_printf(&b->out, "%s %s%s, ", d->name, d->type,
                   strcmp(d->kind, "static") ? "" : " STATIC");
    put_key_and_options(b, &list, dense || !compound ? ") WITH COMPACT STORAGE AND " : ") WITH ");
    vec_done(&list);
}

static void put_view(builder *b)
{
    declared_list list = read_columns(b, false);
    buf_printf(&b->out, "CREATE MATERIALIZED VIEW %s AS SELECT %s FROM %s WHERE %s ", full_name(b),
               cursor_flag(&b->row, "include_all_columns") ? "*" : names_of(b, &list, NULL, false),
               qualified(b->arena, b->keyspace, text(b, "base_table_name")),
               text(b, "where_clause"));
    put_key_and_options(b, &list, " WITH ");
    vec_done(&list);
}

/* ScyllaDB lists its logs among the tables, and the view behind each index among the views. */
static bool is_internal(builder *b, const definitions *known)
{
    if (b->source->product != PRODUCT_SCYLLA)
        return false;
    for (size_t i = 0; *text(b, "view_name") && i < known->n; i++)
        if (!strcmp(known->p[i].kind, "index") &&
            !strcmp(b->name, arena_printf(b->arena, "%s_index", known->p[i].name)))
            return true;
    return product_table_purpose(b->source, b->keyspace, b->name, b->arena);
}

int schema_read_v3(migration *m, const char *keyspace, definitions *ret, err_info *e)
{
    static const struct {
        const char *kind, *table;
        void (*put)(builder *b);
    } kinds[] = {{"keyspace", "keyspaces", put_keyspace},
                 {"type", "types", put_type},
                 {"function", "functions", put_function},
                 {"aggregate", "aggregates", put_aggregate},
                 {"table", "tables", put_table},
                 {"index", "indexes", put_index},
                 {"view", "views", put_view}};
    arena *a = &m->arena;
    builder b = {.m = m, .source = &m->sides[SOURCE], .arena = a, .keyspace = keyspace};
    int r = 0;
    for (size_t i = 0; r == 0 && i < sizeof kinds / sizeof *kinds; i++) {
        const char *query = arena_printf(
            a, "SELECT * FROM system_schema.%s WHERE keyspace_name = ?", kinds[i].table);
        for (cursor_open_system(&b.row, b.source, query, keyspace, NULL, a); cursor_next(&b.row);) {
            b.name = text(&b, arena_printf(a, "%s_name", kinds[i].kind));
            if (is_internal(&b, ret))
                continue;
            kinds[i].put(&b);
            vec_push(ret, (definition){kinds[i].kind, b.name,
                                       b.out.n ? buf_finish_str(&b.out, a) : NULL});
        }
        r = cursor_close(&b.row, e);
    }
    return r;
}
