/* schema_tables.c: the catalog from system_schema, which Cassandra has since 3.0. */
#include "base/text.h"
#include "storage/cassandra/schema_rows.h"

static void add_keyspace(catalog *c, const record *r)
{
    record_options(c, r, catalog_add(c, CASSANDRA_KEYSPACE, r->keyspace, r->keyspace));
}

static void add_type(catalog *c, const record *r)
{
    catalog_entry *t = catalog_add(c, CASSANDRA_TYPE, r->keyspace, r->key[0]);
    options names = record_items(r, "field_names"), types = record_items(r, "field_types");
    for (unsigned i = 0; i < names.n && i < types.n; i++)
        catalog_add_column(
            c, t, (catalog_column){names.p[i].value, types.p[i].value, COLUMN_REGULAR, -1});
}

static void add_table(catalog *c, const record *r)
{
    static const char *const names[] = {"compound", "dense", "super", "counter"}; /* table_flags */
    catalog_entry *t = catalog_add(c, CASSANDRA_TABLE, r->keyspace, r->key[0]);
    options flags = record_items(r, "flags");
    t->flags = 0;
    for (unsigned i = 0; i < flags.n; i++)
        for (unsigned bit = 0; bit < sizeof names / sizeof *names; bit++)
            t->flags |= strcmp(flags.p[i].value, names[bit]) ? 0 : 1U << bit;
    record_options(c, r, t);
}

static void add_view(catalog *c, const record *r)
{
    catalog_entry *t = catalog_add(c, CASSANDRA_VIEW, r->keyspace, r->key[0]);
    t->base = record_text(r, "base_table_name", "");
    t->where = record_text(r, "where_clause", "");
    t->all_columns = record_number(r, "include_all_columns", false);
    record_options(c, r, t);
}

static column_kind kind_of(const record *r)
{
    const char *kind = record_text(r, "kind", "");
    return !strcmp(kind, "partition_key") ? COLUMN_PARTITION
           : !strcmp(kind, "clustering")  ? COLUMN_CLUSTERING
           : !strcmp(kind, "static")      ? COLUMN_STATIC
                                          : COLUMN_REGULAR;
}

static void add_column(catalog *c, const record *r)
{
    catalog_entry *t = record_table(c, r);
    if (!t)
        return;
    int position = (int)record_number(r, "position", 0);
    catalog_column *col =
        catalog_add_column(c, t,
                           (catalog_column){r->key[1], record_text(r, "type", ""), kind_of(r),
                                            position < 0 ? 0 : position});
    col->desc = !strcmp(record_text(r, "clustering_order", ""), "desc");
    if (record_value(r, "column_name_bytes").p)
        col->name_bytes = record_value(r, "column_name_bytes");
}

static void add_dropped(catalog *c, const record *r)
{
    catalog_entry *t = record_table(c, r);
    if (t)
        *array_add(c->arena, t->dropped, t->n_dropped) = (catalog_column){
            r->key[1], record_text(r, "type", ""), .kind = kind_of(r),
            .dropped_us = (int64_t)((uint64_t)record_number(r, "dropped_time", 0) * 1000)};
}

static void add_index(catalog *c, const record *r)
{
    catalog_entry *t = record_table(c, r);
    options all = record_items(r, "options");
    if (t)
        *array_add(c->arena, t->indexes, t->n_indexes) =
            (catalog_index){r->key[1], options_get(all, "target"), all};
}

/* Cassandra stores collections and vectors in hexadecimal. NULL: the value cannot be read. */
static const char *mask_argument(arena *a, const char *type_name, const char *text)
{
    const type *t;
    bytes value;
    if (type_parse_cql(a, bytes_str(type_name), NULL, &t, NULL) < 0)
        return NULL;
    bool hex = type_is_collection(t) || t->kind == TYPE_VECTOR;
    if (type_from_text(a, hex ? type_native(TYPE_BLOB) : t, bytes_str(text), &value, NULL) < 0)
        return NULL;
    return type_to_text(a, t, value, true);
}

static const char *mask_call(arena *a, const record *r)
{
    options types = record_items(r, "function_argument_types");
    options values = record_items(r, "function_argument_values");
    options nulls = record_items(r, "function_argument_nulls");
    const char *list = "";
    if (values.n != types.n || nulls.n != types.n)
        return NULL;
    for (unsigned i = 0; i < types.n; i++) {
        const char *one = *nulls.p[i].value /* a true byte */
                              ? "null"
                              : mask_argument(a, types.p[i].value, values.p[i].value);
        if (!one)
            return NULL;
        list = arena_printf(a, "%s%s%s", list, i ? ", " : "", one);
    }
    return arena_printf(a, "%s.%s(%s)", text_quote(a, record_text(r, "function_keyspace", ""), '"'),
                        text_quote(a, record_text(r, "function_name", ""), '"'), list);
}

static void add_mask(catalog *c, const record *r)
{
    catalog_entry *t = record_table(c, r);
    catalog_column *col = t ? catalog_find_column(t, r->key[1]) : NULL;
    if (col && !(col->mask = mask_call(c->arena, r)))
        catalog_note(c, t, "column %s is not masked", col->name);
}

#define TEXT_MAP "frozen<map<text,text>>"
#define TEXT_LIST "frozen<list<text>>"
#define OPTIONS                                                                                    \
    "additional_write_policy text|bloom_filter_fp_chance double|caching " TEXT_MAP                 \
    "|cdc boolean|comment text|compaction " TEXT_MAP "|compression " TEXT_MAP                      \
    "|crc_check_chance double|dclocal_read_repair_chance double|default_time_to_live int"          \
    "|gc_grace_seconds int|max_index_interval int|memtable_flush_period_in_ms int"                 \
    "|allow_auto_snapshot boolean|incremental_backups boolean"                                     \
    "|min_index_interval int|read_repair text|read_repair_chance double|speculative_retry text"

static const record_source sources[] = {
    {"system_schema", "keyspaces", ";durable_writes boolean|replication " TEXT_MAP, add_keyspace},
    {"system_schema", "types", "type_name text;field_names " TEXT_LIST "|field_types " TEXT_LIST,
     add_type},
    {"system_schema", "tables", "table_name text;flags frozen<set<text>>|" OPTIONS, add_table},
    {"system_schema", "views",
     "view_name text;base_table_name text|include_all_columns boolean|where_clause text|" OPTIONS,
     add_view},
    {"system_schema", "columns",
     "table_name text|column_name text;clustering_order text|column_name_bytes blob|kind text"
     "|position int|type text",
     add_column},
    {"system_schema", "dropped_columns",
     "table_name text|column_name text;dropped_time timestamp|kind text|type text", add_dropped},
    {"system_schema", "indexes", "table_name text|index_name text;options " TEXT_MAP, add_index},
    {"system_schema", "column_masks",
     "table_name text|column_name text;function_argument_nulls frozen<list<boolean>>"
     "|function_argument_types " TEXT_LIST "|function_argument_values " TEXT_LIST
     "|function_keyspace text|function_name text",
     add_mask},
    {"system_schema", "triggers", "table_name text|trigger_name text", record_add_unsupported},
    {"system_schema", "functions", "function_name text|argument_types " TEXT_LIST,
     record_add_unsupported},
    {"system_schema", "aggregates", "aggregate_name text|argument_types " TEXT_LIST,
     record_add_unsupported},
    {0},
};

static int read_sources(catalog *c, const cassandra_files *files, const record_source *s,
                        err_info *err)
{
    int r = 0;
    for (; s->table && r == 0; s++)
        r = records_read(c, files, s, err);
    for (unsigned i = 0; i < c->n; i++)
        c->entries[i]->complete = true;
    return r;
}

int catalog_read_tables(catalog *c, const cassandra_files *files, err_info *err)
{
    int r = read_sources(c, files, sources, err);
    return r < 0 ? r : read_sources(c, files, old_record_sources, err);
}
