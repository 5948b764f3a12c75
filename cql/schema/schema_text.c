/* schema_text.c: see schema_text.h. */
#include "cql/schema/schema_text.h"
#include "base/real.h"
#include "model/schema/constraints.h"
#include "model/schema/options/rate_limits.h"
#include "model/schema/options/repair_options.h"

#include "base/alloc.h"
#include "base/unicode.h"
#include "cql/schema/ddl.h"
#include "cql/terms/column_masks.h"
#include "model/cdc/cdc_options.h"
#include "model/index/index_options.h"
#include "model/schema/dynamic_names.h"
#include "model/schema/names.h"
#include "model/schema/options/table_params.h"
#include "model/schema/options/transactional_mode.h"

static const char *text_quoted(arena *a, const char *s)
{
    return type_to_text(a, type_native(TYPE_TEXT), bytes_str(s), true);
}

static const char *schema_text_ident(arena *a, const char *name)
{
    return ast_ident_text(bytes_str(name), a);
}

/* A column whose name has control characters goes by a hexadecimal name in results. */
static const char *column_ident(arena *a, const column *c)
{
    bytes name = c->name_bytes;
    bool writable = unicode_is_valid(name) && !memchr(name.p, 0, name.n);
    bool exact = writable && !strcmp(c->name, column_text(a, name));
    return ast_ident_text(exact ? name : bytes_str(c->name), a);
}

static void text_map(buf *b, arena *a, options o)
{
    buf_str(b, "{");
    for (unsigned i = 0; i < o.n; i++)
        buf_printf(b, "%s%s: %s", i ? ", " : "", text_quoted(a, o.p[i].name),
                   text_quoted(a, o.p[i].value));
    buf_str(b, "}");
}

/* The class first, then by name, as Cassandra shows it. */
static void put_replication(buf *b, arena *a, options o)
{
    static const char package[] = "org.apache.cassandra.locator.";
    const char *name = options_get(o, "class");
    if (!name) /* only in a damaged schema row */
        name = "";
    if (strncmp(name, package, sizeof package - 1) == 0)
        name += sizeof package - 1;
    buf_printf(b, "{'class': %s", text_quoted(a, name));
    for (unsigned i = 0; i < o.n; i++)
        if (strcmp(o.p[i].name, "class") != 0)
            buf_printf(b, ", %s: %s", text_quoted(a, o.p[i].name), text_quoted(a, o.p[i].value));
    buf_str(b, "}");
}

/* 0.01, 1.0: as Java prints doubles of that size. */
static const char *double_text(arena *a, double d)
{
    char *s = arena_printf(a, "%.15g", d);
    if (real_scan(s, false, NULL) != d)
        s = arena_printf(a, "%.17g", d);
    return strpbrk(s, ".en") ? s : arena_printf(a, "%s.0", s);
}

/* A table that is created from this text must number its columns and encode its keys as the files
 * of this one do. */
static options storage_extensions(options extensions, arena *a)
{
    option *ids = arena_array(a, option, extensions.n);
    unsigned n = 0;
    for (unsigned i = 0; i < extensions.n; i++)
        if (option_is_column_id(&extensions.p[i]) ||
            !strcmp(extensions.p[i].name, SCHEMA_DYNAMIC_NAMES))
            ids[n++] = extensions.p[i];
    return (options){n, ids};
}

static const char *map_text(arena *a, options o)
{
    buf b = {0};
    text_map(&b, a, o);
    return buf_finish_str(&b, a);
}

static const char *switch_text(option_switch value)
{
    return value == SWITCH_OFF ? "false" : "true";
}

/* Each option with its value as CQL. A null value: the option is not shown. */
static options option_texts(const table_options *o, bool of_view, arena *a)
{
    options limits = rate_limits_map(o, a);
    options gc = tombstone_gc_map(&o->tombstone_gc, a),
            repair = auto_repair_map(&o->auto_repair, a);
    const char *mode = text_quoted(a, transactional_mode_name(o->transactional_mode));
    const option all[] = {
        {"additional_write_policy", text_quoted(a, o->additional_write_policy)},
        {"allow_auto_snapshot", switch_text(o->allow_auto_snapshot)},
        {"bloom_filter_fp_chance", double_text(a, o->bloom_filter_fp_chance)},
        {"caching", map_text(a, o->caching)},
        {"cdc", o->capture.enabled ? map_text(a, cdc_options_map(&o->capture, a))
                : o->cdc           ? "true"
                                   : "false"},
        {"comment", text_quoted(a, o->comment ? o->comment : "")},
        {"compaction", map_text(a, o->compaction)},
        {"compression", map_text(a, o->compression)},
        {"memtable", text_quoted(a, o->memtable ? o->memtable : "default")},
        {"crc_check_chance", double_text(a, o->crc_check_chance)},
        {"default_time_to_live", of_view ? NULL : arena_printf(a, "%d", o->default_time_to_live_s)},
        {"extensions", map_text(a, of_view ? (options){0} : storage_extensions(o->extensions, a))},
        {"gc_grace_seconds", arena_printf(a, "%d", o->gc_grace_s)},
        {"incremental_backups", switch_text(o->incremental_backups)},
        {"max_index_interval", arena_printf(a, "%d", o->max_index_interval)},
        {"memtable_flush_period_in_ms", arena_printf(a, "%d", o->memtable_flush_period_ms)},
        {"min_index_interval", arena_printf(a, "%d", o->min_index_interval)},
        {"per_partition_rate_limit", limits.n ? map_text(a, limits) : NULL},
        {"read_repair", text_quoted(a, o->read_repair)},
        {"transactional_mode", o->transactional_mode ? mode : NULL},
        {"transactional_migration_from", o->transactional_mode ? "'none'" : NULL},
        {"speculative_retry", text_quoted(a, o->speculative_retry)},
        {"auto_repair", repair.n ? map_text(a, repair) : NULL},
        {"tombstone_gc", gc.n ? map_text(a, gc) : NULL},
    };
    return (options){ARRAY_LEN(all), memcpy(arena_alloc(a, sizeof all), all, sizeof all)};
}

/* Begins the next property of a WITH clause, which starts at byte `start`. */
static void put_and(buf *b, size_t start)
{
    buf_str(b, b->n == start ? " WITH " : "\n    AND ");
}

static void put_options(buf *b, size_t start, const table *t, unsigned how, arena *a)
{
    table_options usual = table_options_default;
    usual.bloom_filter_fp_chance = compaction_default_fp_chance(t->options.compaction);
    options all = option_texts(&t->options, t->view, a);
    options omitted = how & DEFINITION_BRIEF ? option_texts(&usual, t->view, a) : (options){0};
    for (unsigned i = 0; i < all.n; i++) {
        const char *value = all.p[i].value, *known = omitted.n ? omitted.p[i].value : NULL;
        if (!value || (known && strcmp(value, known) == 0))
            continue;
        put_and(b, start);
        buf_printf(b, "%s = %s", all.p[i].name, value);
    }
}

static void text_names(buf *b, arena *a, const column *cols, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        buf_printf(b, "%s%s", i ? ", " : "", column_ident(a, &cols[i]));
}

static unsigned shown_clustering(const table *t)
{
    return table_is_static_compact(t) ? 0 : t->n_clustering;
}

static void text_key(buf *b, arena *a, const table *t)
{
    buf_str(b, "    PRIMARY KEY (");
    if (t->n_partition > 1)
        buf_str(b, "(");
    text_names(b, a, t->partition_columns, t->n_partition);
    if (t->n_partition > 1)
        buf_str(b, ")");
    for (unsigned i = 0; i < shown_clustering(t); i++)
        buf_printf(b, ", %s", column_ident(a, &t->clustering_columns[i]));
    buf_str(b, ")\n");
}

/* As SELECT * has them, but of each kind those with elements last. */
static const column **text_shown_columns(const table *t, arena *a)
{
    const column **out = arena_array(a, const column *, t->n_select + 1);
    unsigned n = 0;
    for (unsigned kind = COLUMN_PARTITION; kind <= COLUMN_REGULAR; kind++)
        for (int elements = 0; elements <= 1; elements++)
            for (unsigned i = 0; i < t->n_select; i++)
                if (t->select_order[i]->kind == (column_kind)kind &&
                    type_is_multicell(t->select_order[i]->type) == elements)
                    out[n++] = t->select_order[i];
    return out;
}

/* Whether the history of a dropped column can be replayed. It cannot once a key column has been
 * renamed to its name, because a key column cannot be dropped. */
static bool drop_is_replayed(const table *t, const dropped_column *d)
{
    const column *now = table_column(t, bytes_str(d->name));
    return !now || now->kind >= COLUMN_STATIC;
}

/* Whether ALTER TABLE ADD has brought back a column of this name. */
static bool column_was_added_again(const table *t, const column *c)
{
    for (unsigned i = 0; i < t->n_dropped; i++)
        if (strcmp(t->dropped[i].name, c->name) == 0)
            return drop_is_replayed(t, &t->dropped[i]);
    return false;
}

static void text_column(buf *b, arena *a, const char *identifier, const type *t, bool is_static)
{
    buf_printf(b, "%s %s%s", identifier, type_cql_name(a, t), is_static ? " static" : "");
}

static const char *masked_with(arena *a, const table *t, const column *c)
{
    if (!c->mask.call)
        return "";
    const mask m = mask_decode(t->in, c->type, c->mask.call, a);
    return arena_printf(a, " MASKED WITH %s", mask_text(&m, a));
}

static const char *checked_by(arena *a, const column *c)
{
    return c->constraints ? arena_printf(a, " CHECK %s", constraints_text(c, column_ident(a, c), a))
                          : "";
}

/* A column's whole definition, for CREATE TABLE and ALTER TABLE ADD. */
static void put_column(buf *b, arena *a, const table *t, const column *c)
{
    text_column(b, a, column_ident(a, c), c->type,
                c->kind == COLUMN_STATIC && !table_is_static_compact(t));
    buf_printf(b, "%s%s", masked_with(a, t, c), checked_by(a, c));
}

/* The columns and the primary key of CREATE TABLE. With `dropped`, it declares the dropped columns
 * as they were, and put_drops must follow. */
static void text_columns(buf *b, arena *a, const table *t, bool dropped)
{
    bool simple_key = t->n_partition == 1 && !shown_clustering(t);
    const column **columns = text_shown_columns(t, a);
    for (unsigned i = 0; i < t->n_select; i++) {
        const column *c = columns[i];
        if (dropped && column_was_added_again(t, c))
            continue;
        buf_str(b, i ? ",\n    " : "    ");
        put_column(b, a, t, c);
        buf_str(b, simple_key && c->kind == COLUMN_PARTITION ? " PRIMARY KEY" : "");
    }
    for (unsigned i = 0; dropped && i < t->n_dropped; i++) {
        const dropped_column *d = &t->dropped[i];
        if (!drop_is_replayed(t, d))
            continue;
        buf_str(b, ",\n    ");
        text_column(b, a, schema_text_ident(a, d->name), d->type,
                    d->is_static && !table_is_static_compact(t));
    }
    if (simple_key) {
        buf_str(b, "\n");
        return;
    }
    buf_str(b, ",\n");
    text_key(b, a, t);
}

static void put_order(buf *b, arena *a, const table *t)
{
    buf_str(b, "CLUSTERING ORDER BY (");
    for (unsigned i = 0; i < t->n_clustering; i++)
        buf_printf(b, "%s%s %s", i ? ", " : "", column_ident(a, &t->clustering_columns[i]),
                   t->clustering_columns[i].desc ? "DESC" : "ASC");
    buf_str(b, ")");
}

/* The WITH clause of a table or a view, and the end of the statement. */
static void put_properties(buf *b, const table *t, unsigned how, arena *a)
{
    char id[UUID_TEXT];
    size_t start = b->n;
    if (how & DEFINITION_ID) {
        put_and(b, start);
        buf_printf(b, "ID = %s", uuid_format(t->id, id));
    }
    if (table_is_compact(t)) {
        put_and(b, start);
        buf_str(b, "COMPACT STORAGE");
    }
    if (shown_clustering(t)) {
        put_and(b, start);
        put_order(b, a, t);
    }
    put_options(b, start, t, how, a);
    buf_str(b, ";");
}

/* What cannot be made stands in a comment, as in Cassandra. */
static char *virtual_comment(const char *what, const char *name, const char *text, arena *a)
{
    return arena_printf(a,
                        "/*\nWarning: %s %s is a virtual %s and cannot be recreated with CQL.\n"
                        "Structure, for reference:\nVIRTUAL %s\n*/",
                        *what == 'T' ? "Table" : "Keyspace", name,
                        *what == 'T' ? "table" : "keyspace", text);
}

/* The statements that drop each dropped column, and add it again if it exists now. */
static void put_drops(buf *b, arena *a, const table *t)
{
    const char *what = arena_printf(a, "\nALTER TABLE %s.%s", schema_text_ident(a, t->keyspace),
                                    schema_text_ident(a, t->name));
    for (unsigned i = 0; i < t->n_dropped; i++) {
        const dropped_column *c = &t->dropped[i];
        if (!drop_is_replayed(t, c))
            continue;
        buf_printf(b, "%s DROP %s USING TIMESTAMP %lld;", what, schema_text_ident(a, c->name),
                   (long long)c->dropped_us);
        const column *again = table_column(t, bytes_str(c->name));
        if (!again)
            continue;
        buf_printf(b, "%s ADD ", what);
        put_column(b, a, t, again);
        buf_str(b, ";");
    }
}

/* ---- stored CQL ----
 * Earlier releases stored WHERE clauses and initial conditions without escaping their strings. So
 * stored text is parsed and printed again, never copied into a statement. */

const char *relations_text(const ast_relations *all, arena *a)
{
    buf b = {0};
    for (uint32_t i = 0; i < all->n; i++)
        buf_printf(&b, "%s%s", i ? " AND " : "", ast_relation_text(&all->at[i], a));
    return buf_finish_str(&b, a);
}

/* NULL: it is not just a WHERE clause, as we print one. */
static const ast_relations *parse_where(const char *text, arena *a)
{
    const ast_statement *s;
    const char *select = arena_printf(a, "SELECT * FROM t WHERE %s", text);
    bool exact = cql_parse(bytes_str(select), a, &s, NULL) == 0 &&
                 !strcmp(relations_text(&s->select->where, a), text);
    return exact ? &s->select->where : NULL;
}

static void put_condition(buf *b, arena *a, const column *c, const view_condition *on)
{
    const view_range *r = on->ranges;
    bool bound = on->n == 1 && (!r->from.p || !r->to.p);
    const char *op = !bound ? "IN (" : r->after ? "> " : r->before ? "< " : r->to.p ? "<= " : ">= ";
    buf_printf(b, " AND %s %s", column_ident(a, c), op);
    for (unsigned i = 0; i < on->n; i++)
        buf_printf(b, "%s%s", i ? ", " : "",
                   type_to_text(a, c->type, r[i].from.p ? r[i].from : r[i].to, true));
    buf_str(b, bound ? "" : ")");
}

const char *view_where_text(const table *t, arena *a)
{
    buf b = {0};
    if (parse_where(t->view->where, a))
        return t->view->where;
    for (unsigned i = 0; i < t->n_partition + t->n_clustering; i++)
        buf_printf(&b, "%s%s IS NOT NULL", i ? " AND " : "", column_ident(a, &t->columns[i]));
    for (unsigned i = 0; i < t->view->n_conditions; i++) {
        const view_condition *on = &t->view->conditions[i];
        const column *c = table_column_of_bytes(t, on->column);
        if (c)
            put_condition(&b, a, c, on);
    }
    return buf_finish_str(&b, a);
}

/* What is not just a term is taken for one string. */
static const char *initial_text(const char *stored, arena *a)
{
    const ast_statement *s;
    const char *insert = arena_printf(a, "INSERT INTO t (c) VALUES (%s)", stored);
    if (cql_parse(bytes_str(insert), a, &s, NULL) == 0 &&
        !strcmp(ast_term_text(s->insert->values.at[0], a), stored))
        return stored;
    size_t n = strlen(stored);
    bool string = n >= 2 && stored[0] == '\'' && stored[n - 1] == '\'';
    return text_quoted(a, string ? arena_str(a, bytes_of(stored + 1, n - 2)) : stored);
}

/* ---- definitions ---- */

char *view_definition(const table *t, unsigned how, arena *a)
{
    buf b = {0};
    buf_printf(&b, "CREATE MATERIALIZED VIEW %s%s.%s AS\n    SELECT ",
               how & DEFINITION_IF_NOT_EXISTS ? "IF NOT EXISTS " : "",
               schema_text_ident(a, t->keyspace), schema_text_ident(a, t->name));
    if (t->view->all_columns)
        buf_str(&b, "*");
    for (unsigned i = 0; i < t->n_select && !t->view->all_columns; i++)
        buf_printf(&b, "%s%s", i ? ", " : "", column_ident(a, t->select_order[i]));
    buf_printf(&b, "\n    FROM %s.%s\n    WHERE %s\n", schema_text_ident(a, t->keyspace),
               schema_text_ident(a, t->view->base_name), view_where_text(t, a));
    text_key(&b, a, t);
    put_properties(&b, t, how, a);
    return buf_finish_str(&b, a);
}

char *table_definition(const table *t, unsigned how, arena *a)
{
    buf b = {0};
    bool virtual = t->in->virtual_;
    buf_printf(&b, "%s %s%s.%s (\n", virtual ? "TABLE" : "CREATE TABLE",
               how & DEFINITION_IF_NOT_EXISTS ? "IF NOT EXISTS " : "",
               schema_text_ident(a, t->keyspace), schema_text_ident(a, t->name));
    text_columns(&b, a, t, how & DEFINITION_DROPPED);
    if (virtual) {
        buf_str(&b, ");");
        return virtual_comment("Table", table_text(t, a), buf_finish_str(&b, a), a);
    }
    buf_str(&b, ")");
    put_properties(&b, t, how, a);
    if (how & DEFINITION_DROPPED)
        put_drops(&b, a, t);
    return buf_finish_str(&b, a);
}

/* Options but what the statement says otherwise. */
static void put_index_options(buf *b, arena *a, options o)
{
    option *kept = arena_array(a, option, o.n + 1);
    unsigned n = 0;
    for (unsigned i = 0; i < o.n; i++)
        if (strcmp(o.p[i].name, "target") != 0 && strcmp(o.p[i].name, "class_name") != 0)
            kept[n++] = o.p[i];
    if (!n)
        return;
    buf_str(b, " WITH OPTIONS = ");
    text_map(b, a, (options){n, kept});
}

static const char *target_text(const index_def *ix, arena *a)
{
    const char *stored = options_get(ix->options, "target"), *name;
    if (!stored)
        return "";
    index_target target = index_target_parse(a, stored, &name);
    name = ix->column ? column_ident(a, ix->column) : schema_text_ident(a, name);
    bool full = !strncmp(stored, "full(", strlen("full("));
    return target == INDEX_VALUE && !full ? name : index_target_text(target, name, a);
}

const char *index_target_text(index_target target, const char *column, arena *a)
{
    static const char *const words[] = {[INDEX_VALUE] = "full",
                                        [INDEX_VALUES] = "values",
                                        [INDEX_KEYS] = "keys",
                                        [INDEX_ENTRIES] = "entries"};
    return arena_printf(a, "%s(%s)", words[target], column);
}

/* "(p1, p2), " of a local index, else "". */
static const char *local_key_text(const table *t, const index_def *ix, arena *a)
{
    buf b = {0};
    for (unsigned i = 0; i < t->n_partition && index_is_local(ix); i++)
        buf_printf(&b, "%s%s%s", i ? "" : "(", column_ident(a, &t->partition_columns[i]),
                   i + 1 < t->n_partition ? ", " : "), ");
    return buf_finish_str(&b, a);
}

char *index_definition(const table *t, const index_def *ix, unsigned how, arena *a)
{
    buf b = {0};
    const char *class = options_get(ix->options, "class_name");
    buf_printf(&b, "CREATE %sINDEX %s%s ON %s.%s (%s%s)", class ? "CUSTOM " : "",
               how & DEFINITION_IF_NOT_EXISTS ? "IF NOT EXISTS " : "",
               schema_text_ident(a, ix->name), schema_text_ident(a, t->keyspace),
               schema_text_ident(a, t->name), local_key_text(t, ix, a), target_text(ix, a));
    if (class) {
        buf_printf(&b, " USING %s", text_quoted(a, class));
        put_index_options(&b, a, ix->options);
    }
    buf_str(&b, ";");
    return buf_finish_str(&b, a);
}

char *type_definition(const type *t, unsigned how, arena *a)
{
    buf b = {0};
    const type named = {.kind = TYPE_UDT, .name = t->name};
    buf_printf(&b, "CREATE TYPE %s%s.%s (", how & DEFINITION_IF_NOT_EXISTS ? "IF NOT EXISTS " : "",
               schema_text_ident(a, t->keyspace), type_cql_name(a, &named));
    for (unsigned i = 0; i < t->n_args; i++)
        buf_printf(&b, "%s\n    %s %s", i ? "," : "", schema_text_ident(a, t->fields[i]),
                   type_cql_name(a, t->args[i]));
    buf_str(&b, "\n);");
    return buf_finish_str(&b, a);
}

/* Tuples are frozen without saying so. */
static const char *argument_type(arena *a, const type *t)
{
    bytes name = bytes_str(type_cql_name(a, t));
    size_t frozen = t->kind == TYPE_TUPLE ? strlen("frozen<") : 0;
    return arena_str(a, bytes_of(name.p + frozen, name.n - frozen - !!frozen));
}

/* names NULL: the types alone. */
static void put_signature(buf *b, arena *a, const char *keyspace, const signature *as,
                          const char *const *names)
{
    buf_printf(b, "%s.%s(", schema_text_ident(a, keyspace), schema_text_ident(a, as->name));
    for (unsigned i = 0; i < as->n_args; i++) {
        buf_str(b, i ? ", " : "");
        if (names)
            buf_printf(b, "%s ", schema_text_ident(a, names[i]));
        buf_str(b, argument_type(a, as->args[i]));
    }
    buf_str(b, ")");
}

char *signature_definition(const char *keyspace, const signature *as, arena *a)
{
    buf b = {0};
    put_signature(&b, a, keyspace, as, NULL);
    return buf_finish_str(&b, a);
}

/* Between $$ where nothing in it can end that early. */
static const char *body_text(const char *body, arena *a)
{
    bool fits = !strstr(body, "$$") && (!*body || body[strlen(body) - 1] != '$');
    return fits ? arena_printf(a, "$$%s$$", body) : text_quoted(a, body);
}

char *function_definition(const char *keyspace, const function_def *f, arena *a)
{
    buf b = {0};
    buf_str(&b, "CREATE FUNCTION ");
    put_signature(&b, a, keyspace, &f->as, f->arg_names);
    buf_printf(&b, "\n    %s ON NULL INPUT\n    RETURNS %s\n    LANGUAGE %s\n    AS %s;",
               f->called_on_null ? "CALLED" : "RETURNS NULL", argument_type(a, f->returns),
               schema_text_ident(a, f->language), body_text(f->body, a));
    return buf_finish_str(&b, a);
}

char *aggregate_definition(const char *keyspace, const aggregate_def *g, arena *a)
{
    buf b = {0};
    buf_str(&b, "CREATE AGGREGATE ");
    put_signature(&b, a, keyspace, &g->as, NULL);
    buf_printf(&b, "\n    SFUNC %s\n    STYPE %s", schema_text_ident(a, g->state_function),
               argument_type(a, g->state));
    if (g->final_function)
        buf_printf(&b, "\n    FINALFUNC %s", schema_text_ident(a, g->final_function));
    if (g->initial)
        buf_printf(&b, "\n    INITCOND %s", initial_text(g->initial, a));
    buf_str(&b, ";");
    return buf_finish_str(&b, a);
}

unsigned types_in_order(const keyspace *ks, arena *a, const type ***ret)
{
    const type **out = arena_array(a, const type *, ks->n_types + 1);
    bool *done = arena_array(a, bool, ks->n_types + 1);
    unsigned n = 0;
    for (bool progress = true; progress;) {
        progress = false;
        for (unsigned i = 0; i < ks->n_types; i++) {
            bool ready = !done[i];
            for (unsigned k = 0; k < ks->n_types && ready; k++)
                ready = k == i || done[k] || !type_uses(ks->types[i], ks->types[k]->name);
            if (ready) {
                out[n++] = ks->types[i];
                done[i] = progress = true;
            }
        }
    }
    *ret = out;
    return n;
}

char *keyspace_definition(const keyspace *ks, arena *a)
{
    buf b = {0};
    if (ks->virtual_)
        return virtual_comment("Keyspace", ks->name,
                               arena_printf(a, "KEYSPACE %s;", schema_text_ident(a, ks->name)), a);
    buf_printf(&b, "CREATE KEYSPACE %s WITH replication = ", schema_text_ident(a, ks->name));
    put_replication(&b, a, ks->replication);
    buf_printf(&b, "  AND durable_writes = %s;", ks->durable_writes ? "true" : "false");
    return buf_finish_str(&b, a);
}

char *annotation_definition(const char *keyspace, const annotation *x, arena *a)
{
    static const char *const objects[] = {[ANNOTATED_KEYSPACE] = "KEYSPACE",
                                          [ANNOTATED_TABLE] = "TABLE",
                                          [ANNOTATED_COLUMN] = "COLUMN",
                                          [ANNOTATED_TYPE] = "TYPE",
                                          [ANNOTATED_FIELD] = "FIELD"};
    buf b = {0};
    buf_printf(&b, "%s ON %s %s", x->kind == ANNOTATION_COMMENT ? "COMMENT" : "SECURITY LABEL",
               objects[x->on], schema_text_ident(a, keyspace));
    if (x->name)
        buf_printf(&b, ".%s", schema_text_ident(a, x->name));
    if (x->column || x->field)
        buf_printf(&b, ".%s",
                   x->column ? column_ident(a, x->column) : schema_text_ident(a, x->field));
    buf_printf(&b, " IS %s;", text_quoted(a, x->text));
    return buf_finish_str(&b, a);
}

char *annotated_definition(const char *definition, const char *keyspace, annotation_list all,
                           arena *a)
{
    buf b = {0};
    buf_str(&b, definition);
    for (unsigned i = 0; i < all.n; i++)
        buf_printf(&b, "\n%s", annotation_definition(keyspace, &all.p[i], a));
    return buf_finish_str(&b, a);
}

/* ---- of a snapshot ---- */

static bool table_uses(const table *t, const type *udt)
{
    for (unsigned i = 0; i < t->n_columns; i++)
        if (type_uses(t->columns[i].type, udt->name))
            return true;
    return false;
}

static void put_annotations(buf *b, const char *keyspace, annotation_list all, arena *a)
{
    for (unsigned i = 0; i < all.n; i++)
        buf_printf(b, "%s\n", annotation_definition(keyspace, &all.p[i], a));
}

/* Types that the table needs, in order: those that its columns mention, and in turn theirs. */
static void put_types(buf *b, buf *annotations, const table *t, arena *a)
{
    const type **types;
    unsigned n = types_in_order(t->in, a, &types);
    bool *needed = arena_array(a, bool, n + 1);
    for (unsigned i = n; i-- > 0;) {
        needed[i] = table_uses(t, types[i]);
        for (unsigned k = i + 1; k < n && !needed[i]; k++)
            needed[i] = needed[k] && type_uses(types[k], types[i]->name);
    }
    for (unsigned i = 0; i < n; i++) {
        if (!needed[i])
            continue;
        buf_printf(b, "%s\n", type_definition(types[i], DEFINITION_IF_NOT_EXISTS, a));
        put_annotations(annotations, t->keyspace, annotations_of_type(t->in, types[i], a), a);
    }
}

/* The annotations come last, because an earlier release stops reading at the first of them. */
char *cql_schema_of_snapshot(const table *t, arena *a)
{
    buf b = {0}, last = {0};
    put_types(&b, &last, t, a);
    unsigned how = DEFINITION_IF_NOT_EXISTS | DEFINITION_ID | DEFINITION_DROPPED;
    buf_printf(&b, "%s\n", table_definition(t, how, a));
    for (unsigned i = 0; i < t->n_indexes; i++)
        buf_printf(&b, "%s\n", index_definition(t, &t->indexes[i], DEFINITION_IF_NOT_EXISTS, a));
    put_annotations(&last, t->keyspace, annotations_of_table(t, a), a);
    buf_bytes(&b, buf_finish(&last, a));
    return buf_finish_str(&b, a);
}
