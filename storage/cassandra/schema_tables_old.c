/* schema_tables_old.c: the catalog from system.schema_* of Cassandra 2.x, where a table is a
 * comparator and validators, and its columns only give names to their parts. */
#include <stdlib.h>

#include "base/text.h"
#include "model/schema/options/option_values.h"
#include "model/type/type_internal.h"
#include "storage/cassandra/schema_rows.h"
#include "storage/cassandra/statistics.h"

/* The user types of 2.x are all frozen. An unknown class stays one, and is refused later. */
static const char *cql_type(arena *a, const char *class_name, bool *ret_desc)
{
    const type *t;
    bool desc;
    if (type_parse_class(a, bytes_str(class_name), &t, &desc, NULL) < 0)
        return text_quote(a, class_name, '\'');
    if (ret_desc)
        *ret_desc = desc;
    if (t->kind == TYPE_COMPOSITE && !desc) /* its parts may be reversed */
        return text_quote(a, class_name, '\'');
    return type_cql_name(a, t->kind == TYPE_UDT ? type_freeze(a, t) : t);
}

typedef struct parts {
    bool composite;
    unsigned n;
    const char **p;
} parts;

/* The classes in a CompositeType, without that of the collections; of any other class, itself. */
static parts split_class(arena *a, const char *class_name)
{
    static const char head[] = MARSHAL "CompositeType(";
    parts all = {.composite = !strncmp(class_name, head, strlen(head))};
    if (!all.composite) {
        *array_add(a, all.p, all.n) = class_name;
        return all;
    }
    const char *start = class_name + strlen(head);
    int depth = 0;
    for (const char *at = start; *at && depth >= 0; at++) {
        depth += (*at == '(') - (*at == ')');
        if (depth > 0 || (depth == 0 && *at != ','))
            continue;
        const char *part = arena_str(a, bytes_of(start, (size_t)(at - start)));
        if (!strstr(part, "ColumnToCollectionType"))
            *array_add(a, all.p, all.n) = part;
        start = at + 1;
    }
    return all;
}

/* With room for two more. */
static option_list with_class(const record *r, const char *class_column, const char *json_column)
{
    options given = options_of_text(r->arena, record_text(r, json_column, ""));
    option_list all = option_list_new(r->arena, given.n + 3);
    option_put(&all, "class", record_text(r, class_column, ""));
    for (unsigned i = 0; i < given.n; i++)
        option_put(&all, given.p[i].name, given.p[i].value);
    return all;
}

static void add_keyspace(catalog *c, const record *r)
{
    catalog_entry *k = catalog_add(c, CASSANDRA_KEYSPACE, r->keyspace, r->keyspace);
    option_list l = with_class(r, "strategy_class", "strategy_options");
    catalog_set_map_option(c, k, "replication", (options){l.n, l.p});
    record_options(c, r, k);
}

static void add_type(catalog *c, const record *r)
{
    catalog_entry *t = catalog_add(c, CASSANDRA_TYPE, r->keyspace, r->key[0]);
    options names = record_items(r, "field_names"), types = record_items(r, "field_types");
    for (unsigned i = 0; i < names.n && i < types.n; i++) {
        const char *field = cql_type(c->arena, types.p[i].value, NULL);
        bool open = strchr(field, '<') && strncmp(field, "frozen<", strlen("frozen<"));
        catalog_add_column(
            c, t,
            (catalog_column){names.p[i].value,
                             open ? arena_printf(c->arena, "frozen<%s>", field) : field,
                             COLUMN_REGULAR, -1});
    }
}

/* ---- tables: first their columns are collected, then the comparator shapes them ---- */

static void add_table(catalog *c, const record *r)
{
    catalog_entry *t = catalog_add(c, CASSANDRA_TABLE, r->keyspace, r->key[0]);
    option_list l = with_class(r, "compaction_strategy_class", "compaction_strategy_options");
    if (record_number(r, "min_compaction_threshold", 0) > 1) {
        option_put(&l, "min_threshold", record_text(r, "min_compaction_threshold", "4"));
        option_put(&l, "max_threshold", record_text(r, "max_compaction_threshold", "32"));
    }
    catalog_set_map_option(c, t, "compaction", (options){l.n, l.p});
    catalog_set_map_option(c, t, "compression",
                           options_of_text(c->arena, record_text(r, "compression_parameters", "")));
    catalog_set_option(c, t, "dclocal_read_repair_chance",
                       record_text(r, "local_read_repair_chance", ""));
    record_options(c, r, t);
}

enum { COMPACT_VALUE = -2 }; /* as a position */

static bool is_frozen_collection(const char *type_text)
{
    static const char *const heads[] = {"frozen<list<", "frozen<set<", "frozen<map<"};
    bool found = false;
    for (size_t i = 0; i < sizeof heads / sizeof *heads; i++)
        found |= !strncmp(type_text, heads[i], strlen(heads[i]));
    return found;
}

static void add_index(catalog *c, const record *r, catalog_entry *t, const char *type_text)
{
    options given = options_of_text(c->arena, record_text(r, "index_options", ""));
    const char *name = text_quote(c->arena, r->key[1], '"');
    const char *part = options_get(given, "index_keys")              ? "keys"
                       : options_get(given, "index_keys_and_values") ? "entries"
                       : is_frozen_collection(type_text)             ? "full"
                                                                     : NULL;
    *array_add(c->arena, t->indexes, t->n_indexes) =
        (catalog_index){record_text(r, "index_name", r->key[1]),
                        part ? arena_printf(c->arena, "%s(%s)", part, name) : name,
                        options_get(given, "class_name") ? given : (options){0}};
}

static void add_column(catalog *c, const record *r)
{
    catalog_entry *t = record_table(c, r);
    if (!t)
        return;
    const char *role = record_text(r, "type", "");
    column_kind kind = !strcmp(role, "partition_key")    ? COLUMN_PARTITION
                       : !strcmp(role, "clustering_key") ? COLUMN_CLUSTERING
                       : !strcmp(role, "static")         ? COLUMN_STATIC
                                                         : COLUMN_REGULAR;
    int position = !strcmp(role, "compact_value")
                       ? COMPACT_VALUE
                       : (int)record_number(r, "component_index", kind < COLUMN_STATIC ? 0 : -1);
    const char *type_text = cql_type(c->arena, record_text(r, "validator", ""), NULL);
    catalog_add_column(c, t, (catalog_column){r->key[1], type_text, kind, position});
    if (record_value(r, "index_type").n)
        add_index(c, r, t, type_text);
}

typedef struct shaping {
    catalog *catalog;
    catalog_entry *table;
    unsigned n;
    const catalog_column *given;
} shaping;

static const char *given_name(const shaping *s, column_kind kind, int position)
{
    for (unsigned i = 0; i < s->n; i++)
        if (s->given[i].kind == kind && s->given[i].position == position)
            return s->given[i].name;
    return NULL;
}

static void add_key_columns(const shaping *s, column_kind kind, const char **classes, unsigned n)
{
    arena *a = s->catalog->arena;
    for (int i = 0; i < (int)n; i++) {
        const char *name = given_name(s, kind, i);
        bool desc = false;
        const char *type_text = cql_type(a, classes[i], &desc);
        catalog_add_column(
            s->catalog, s->table,
            (catalog_column){name ? name : thrift_key_name(a, kind, i), type_text, kind, i,
                             .desc = desc && kind == COLUMN_CLUSTERING,
                             .has_date_type = class_has_date_type(bytes_str(classes[i]))});
    }
}

static bool is_declared(const catalog_column *c)
{
    return c->kind >= COLUMN_STATIC && c->position != COMPACT_VALUE;
}

/* Whether names are clustering values alone. Releases before 2.0.10 do not record it. Declared
 * columns whose names are whole composites are Thrift's, and lie among such names. */
static bool is_dense(const shaping *s, const record *r, parts names)
{
    bool declared = false, whole_names = false;
    for (unsigned i = 0; i < s->n; i++) {
        declared |= is_declared(&s->given[i]);
        whole_names |= is_declared(&s->given[i]) && s->given[i].position < 0;
    }
    if (declared)
        return names.composite && whole_names;
    if (given_name(s, COLUMN_REGULAR, COMPACT_VALUE) ||
        given_name(s, COLUMN_CLUSTERING, (int)names.n - 1))
        return true;
    bool ends_with_text = names.composite && strstr(names.p[names.n - 1], "UTF8Type");
    bool has_keys = names.n == 1 || given_name(s, COLUMN_CLUSTERING, 0);
    return record_number(r, "is_dense", !(ends_with_text && has_keys));
}

/* `names`: the class of Thrift's column names, which the schema has as text; NULL: they are CQL's.
 */
static void add_declared(const shaping *s, const char *names, bool as_static)
{
    arena *a = s->catalog->arena;
    for (const catalog_column *given = s->given; given < s->given + s->n; given++) {
        if (!is_declared(given))
            continue;
        const type *t;
        catalog_column *c =
            catalog_add_column(s->catalog, s->table,
                               (catalog_column){given->name, given->type,
                                                as_static ? COLUMN_STATIC : given->kind, -1});
        if (names && (type_parse_class(a, bytes_str(names), &t, NULL, NULL) < 0 ||
                      type_from_text(a, t, bytes_str(c->name), &c->name_bytes, NULL) < 0))
            s->table->unsupported =
                arena_printf(a, "the name of column %s cannot be read", c->name);
    }
}

static void add_dropped(catalog *c, const record *r, catalog_entry *t)
{
    options all = record_items(r, "dropped_columns");
    for (unsigned i = 0; i < all.n; i++) /* their types are not recorded */
        *array_add(c->arena, t->dropped, t->n_dropped) =
            (catalog_column){all.p[i].name, "", .kind = COLUMN_REGULAR,
                             .dropped_us = strtoll(all.p[i].value, NULL, 10)};
}

static void shape_table(catalog *c, const record *r)
{
    arena *a = c->arena;
    catalog_entry *t = record_table(c, r);
    if (!t)
        return;
    const char *comparator = record_text(r, "comparator", "");
    const char *value = cql_type(a, record_text(r, "default_validator", ""), NULL);
    shaping s = {c, t, t->n_columns, t->columns};
    parts key = split_class(a, record_text(r, "key_validator", ""));
    parts names = split_class(a, comparator);
    t->n_columns = 0;
    t->columns = NULL;
    add_key_columns(&s, COLUMN_PARTITION, key.p, key.n);
    add_dropped(c, r, t);
    if (!names.n) {
        t->unsupported = "its comparator cannot be read";
    } else if (!strcmp(record_text(r, "type", ""), "Super")) {
        const char *inner = record_text(r, "subcomparator", "");
        t->flags = TABLE_SUPER | TABLE_COMPOUND;
        t->subcomparator = *inner ? inner : NULL;
        add_key_columns(&s, COLUMN_CLUSTERING, &comparator, 1);
        catalog_add_column(
            c, t,
            (catalog_column){"", arena_printf(a, "map<blob, %s>", value), COLUMN_REGULAR, -1});
        add_declared(&s, inner, false);
    } else if (is_dense(&s, r, names) || !names.composite) {
        bool dense = is_dense(&s, r, names);
        const char *name = given_name(&s, COLUMN_REGULAR, COMPACT_VALUE);
        t->flags = (dense ? TABLE_DENSE : 0) | (names.composite ? TABLE_COMPOUND : 0);
        add_key_columns(&s, COLUMN_CLUSTERING, names.p, names.n);
        catalog_add_column(c, t,
                           (catalog_column){name && *name ? name : "value",
                                            name && !*name ? "empty" : value, COLUMN_REGULAR, -1});
        add_declared(&s, comparator, true);
    } else {
        add_key_columns(&s, COLUMN_CLUSTERING, names.p, names.n - 1);
        add_declared(&s, NULL, false);
    }
}

#define FAMILY "columnfamily_name text"

const record_source old_record_sources[] = {
    {"system", "schema_keyspaces",
     ";durable_writes boolean|strategy_class text|strategy_options text", add_keyspace, true},
    {"system", "schema_usertypes", "type_name text;field_names list<text>|field_types list<text>",
     add_type},
    {"system", "schema_columnfamilies",
     FAMILY ";bloom_filter_fp_chance double|caching text|comment text"
            "|compaction_strategy_class text|compaction_strategy_options text"
            "|compression_parameters text|default_time_to_live int|gc_grace_seconds int"
            "|local_read_repair_chance double|max_compaction_threshold int|max_index_interval int"
            "|memtable_flush_period_in_ms int|min_compaction_threshold int|min_index_interval int"
            "|read_repair_chance double|speculative_retry text",
     add_table},
    {"system", "schema_columns",
     FAMILY "|column_name text;component_index int|index_name text|index_options text"
            "|index_type text|type text|validator text",
     add_column},
    {"system", "schema_columnfamilies",
     FAMILY ";comparator text|default_validator text|dropped_columns map<text,bigint>"
            "|is_dense boolean|key_validator text|subcomparator text|type text",
     shape_table},
    {"system", "schema_triggers", FAMILY "|trigger_name text", record_add_unsupported},
    {"system", "schema_functions", "function_name text|signature frozen<list<text>>",
     record_add_unsupported},
    {"system", "schema_aggregates", "aggregate_name text|signature frozen<list<text>>",
     record_add_unsupported},
    {0},
};
