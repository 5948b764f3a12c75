/* The schema as tables: of Cassandra 2 (system.schema_*), and of the virtual tables themselves. */
#include "base/alloc.h"
#include "base/hex.h"
#include "cql/system/virtual.h"
#include "model/schema/names.h"

/* ---- JSON texts as Cassandra 2 wrote them ---- */

static const char *json_options(arena *a, options o, const char *without)
{
    buf b = {0};
    buf_str(&b, "{");
    for (unsigned i = 0; i < o.n; i++)
        if (strcmp(o.p[i].name, without) != 0)
            buf_printf(&b, "%s\"%s\":\"%s\"", b.n > 1 ? "," : "", o.p[i].name, o.p[i].value);
    buf_str(&b, "}");
    return buf_finish_str(&b, a);
}

static const char *json_names(arena *a, const column *cols, unsigned n)
{
    buf b = {0};
    buf_str(&b, "[");
    for (unsigned i = 0; i < n; i++)
        buf_printf(&b, "%s\"%s\"", i ? "," : "", cols[i].name);
    buf_str(&b, "]");
    return buf_finish_str(&b, a);
}

/* ---- system.schema_keyspaces ---- */

void virtual_schema_keyspaces(virtual_rows *v)
{
    for (unsigned i = 0; i < v->schema->n_keyspaces; i++) {
        const keyspace *ks = v->schema->keyspaces[i];
        if (ks->virtual_)
            continue;
        virtual_row_text(v, ks->name, NULL, NULL);
        virtual_int(v, "durable_writes", ks->durable_writes);
        virtual_text(v, "strategy_class", options_get(ks->replication, "class"));
        virtual_text(v, "strategy_options", json_options(v->a, ks->replication, "class"));
    }
}

/* ---- system.schema_columnfamilies ---- */

/* Whether the request may allocate n more bytes. Otherwise the read fails. */
static bool co_fn has_room(virtual_rows *v, size_t n)
{
    if (v->result == 0)
        v->result = request_reserve(&v->x->rq, n);
    return v->result == 0;
}

/* A class name spells out nested user types, so it can be far larger than their definitions. */
static const char *co_fn class_name(virtual_rows *v, const type *t)
{
    return has_room(v, 0) ? type_class_name(v->a, t) : "";
}

static const char *ordered_class(virtual_rows *v, const column *c)
{
    const char *name = class_name(v, c->type);
    return c->desc ? arena_printf(v->a, "org.apache.cassandra.db.marshal.ReversedType(%s)", name)
                   : name;
}

static void put_collections(virtual_rows *v, const table *t, buf *b)
{
    bool any = false;
    for (unsigned i = 0; i < t->n_columns && has_room(v, 3 * b->n); i++) {
        const column *c = &t->columns[i];
        if (!type_is_multicell(c->type) || !type_is_collection(c->type))
            continue;
        buf_str(b, any ? "," : ",org.apache.cassandra.db.marshal.ColumnToCollectionType(");
        hex_put(b, "", c->name_bytes);
        buf_printf(b, ":%s", class_name(v, c->type));
        any = true;
    }
    buf_str(b, any ? ")" : "");
}

/* The type of cell names, as tables were laid out then. */
static const char *comparator(virtual_rows *v, const table *t)
{
    bool dense = t->flags & (TABLE_DENSE | TABLE_SUPER);
    if (t->n_clustering == 1 && table_is_compact(t))
        return ordered_class(v, &t->clustering_columns[0]);
    buf b = {0};
    buf_str(&b, "org.apache.cassandra.db.marshal.CompositeType(");
    for (unsigned i = 0; i < t->n_clustering && has_room(v, 3 * b.n); i++)
        buf_printf(&b, "%s%s", i ? "," : "", ordered_class(v, &t->clustering_columns[i]));
    if (!dense) {
        buf_printf(&b, "%sorg.apache.cassandra.db.marshal.UTF8Type", t->n_clustering ? "," : "");
        put_collections(v, t, &b);
    }
    buf_str(&b, ")");
    return buf_finish_str(&b, v->a);
}

static const column *compact_value(const table *t)
{
    for (unsigned i = 0; i < t->n_columns; i++)
        if (t->columns[i].kind == COLUMN_REGULAR)
            return &t->columns[i];
    return NULL;
}

static const char *default_validator(virtual_rows *v, const table *t)
{
    const column *value = table_is_compact(t) ? compact_value(t) : NULL;
    if (value && value->type->kind != TYPE_EMPTY)
        return class_name(v, value->type);
    return class_name(v, type_native(table_is_counter(t) ? TYPE_COUNTER : TYPE_BLOB));
}

static const char *legacy_caching(const table *t)
{
    const char *keys = options_get(t->options.caching, "keys");
    const char *rows = options_get(t->options.caching, "rows_per_partition");
    bool k = !keys || strcasecmp(keys, "NONE") != 0, r = rows && strcasecmp(rows, "NONE") != 0;
    return k && r ? "ALL" : k ? "KEYS_ONLY" : r ? "ROWS_ONLY" : "NONE";
}

static int legacy_threshold(const table *t, const char *name, int otherwise)
{
    const char *v = options_get(t->options.compaction, name);
    return v ? atoi(v) : otherwise;
}

static const char *compression_text(arena *a, const table *t)
{
    const char *name = options_get(t->options.compression, "class");
    return name ? arena_printf(a, "{\"sstable_compression\":\"%s\"}", name) : "{}";
}

static void put_table_options(virtual_rows *v, const table *t)
{
    const table_options *o = &t->options;
    virtual_double(v, "bloom_filter_fp_chance", o->bloom_filter_fp_chance);
    virtual_text(v, "caching", legacy_caching(t));
    virtual_text(v, "comment", o->comment ? o->comment : "");
    virtual_text(v, "compaction_strategy_class", options_get(o->compaction, "class"));
    virtual_text(v, "compaction_strategy_options", "{}");
    virtual_text(v, "compression_parameters", compression_text(v->a, t));
    virtual_int(v, "default_time_to_live", o->default_time_to_live_s);
    virtual_int(v, "gc_grace_seconds", o->gc_grace_s);
    virtual_int(v, "index_interval", o->min_index_interval);
    virtual_int(v, "min_index_interval", o->min_index_interval);
    virtual_int(v, "max_index_interval", o->max_index_interval);
    virtual_double(v, "read_repair_chance", o->read_repair_chance);
    virtual_double(v, "local_read_repair_chance", o->dclocal_read_repair_chance);
    virtual_int(v, "memtable_flush_period_in_ms", o->memtable_flush_period_ms);
    virtual_int(v, "max_compaction_threshold", legacy_threshold(t, "max_threshold", 32));
    virtual_int(v, "min_compaction_threshold", legacy_threshold(t, "min_threshold", 4));
    virtual_int(v, "populate_io_cache_on_flush", 0);
    virtual_int(v, "replicate_on_write", 1);
    virtual_text(v, "speculative_retry", o->speculative_retry);
}

static void put_columnfamily(virtual_rows *v, const table *t)
{
    bool shown = !table_is_static_compact(t);
    virtual_row_text(v, t->keyspace, t->name, NULL);
    virtual_uuid(v, "cf_id", t->id);
    virtual_text(v, "type", t->flags & TABLE_SUPER ? "Super" : "Standard");
    virtual_int(v, "is_dense", !!(t->flags & TABLE_DENSE));
    virtual_text(v, "comparator", comparator(v, t));
    virtual_text(v, "key_validator", class_name(v, t->key_type));
    virtual_text(v, "default_validator", default_validator(v, t));
    virtual_text(v, "key_aliases", json_names(v->a, t->partition_columns, t->n_partition));
    virtual_text(v, "column_aliases",
                 json_names(v->a, t->clustering_columns, shown ? t->n_clustering : 0));
    const column *value = compact_value(t);
    if (table_is_compact(t) && value && !column_is_hidden(t, value))
        virtual_text(v, "value_alias", value->name);
    put_table_options(v, t);
}

static void each_table(virtual_rows *v, bool virtuals, void (*fn)(virtual_rows *v, const table *t))
{
    for (unsigned i = 0; i < v->schema->n_tables; i++)
        if (!!(v->schema->tables[i]->flags & TABLE_VIRTUAL) == virtuals &&
            virtual_wants_table(v, v->schema->tables[i]))
            fn(v, v->schema->tables[i]);
}

void virtual_schema_columnfamilies(virtual_rows *v)
{
    each_table(v, false, put_columnfamily);
}

/* ---- system.schema_columns ---- */

static void legacy_column(virtual_rows *v, const table *t, const column *c)
{
    static const char *const kinds[] = {[COLUMN_PARTITION] = "partition_key",
                                        [COLUMN_CLUSTERING] = "clustering_key",
                                        [COLUMN_STATIC] = "static",
                                        [COLUMN_REGULAR] = "regular"};
    const char *kind = kinds[c->kind];
    bool compact = table_is_compact(t);
    if (table_is_static_compact(t) && c->kind == COLUMN_STATIC)
        kind = "regular";
    else if (compact && c->kind == COLUMN_REGULAR)
        kind = "compact_value";
    virtual_row_text(v, t->keyspace, t->name, c->name);
    virtual_text(v, "type", kind);
    virtual_text(v, "validator", ordered_class(v, c));
    if (c->kind == COLUMN_CLUSTERING || (c->kind == COLUMN_PARTITION && t->n_partition > 1))
        virtual_int(v, "component_index", c->position);
    else if (!compact && c->kind != COLUMN_PARTITION)
        virtual_int(v, "component_index", t->n_clustering);
}

static void legacy_columns(virtual_rows *v, const table *t)
{
    for (unsigned i = 0; i < t->n_select; i++)
        legacy_column(v, t, t->select_order[i]);
}

void virtual_schema_columns(virtual_rows *v)
{
    each_table(v, false, legacy_columns);
}

void virtual_schema_usertypes(virtual_rows *v)
{
    for (unsigned i = 0; i < v->schema->n_keyspaces; i++) {
        const keyspace *ks = v->schema->keyspaces[i];
        for (unsigned k = 0; k < ks->n_types && virtual_wants(v, ks->name); k++) {
            const type *t = ks->types[k];
            const char **classes = arena_array(v->a, const char *, t->n_args + 1);
            for (unsigned f = 0; f < t->n_args; f++)
                classes[f] = class_name(v, t->args[f]);
            virtual_row_text(v, ks->name, t->name, NULL);
            virtual_list(v, "field_names", t->fields, t->n_args);
            virtual_list(v, "field_types", classes, t->n_args);
        }
    }
}

/* ---- system_virtual_schema: only keyspaces that are virtual as a whole ---- */

void virtual_keyspaces(virtual_rows *v)
{
    for (unsigned i = 0; i < v->schema->n_keyspaces; i++)
        if (v->schema->keyspaces[i]->virtual_)
            virtual_row_text(v, v->schema->keyspaces[i]->name, NULL, NULL);
}

static void put_virtual_table(virtual_rows *v, const table *t)
{
    if (!t->in->virtual_)
        return;
    virtual_row_text(v, t->keyspace, t->name, NULL);
    virtual_text(v, "comment", t->options.comment ? t->options.comment : "");
}

void virtual_tables(virtual_rows *v)
{
    each_table(v, true, put_virtual_table);
}

static void put_columns(virtual_rows *v, const table *t)
{
    static const char *const kinds[] = {"partition_key", "clustering", "static", "regular"};
    for (unsigned i = 0; i < t->n_columns; i++) {
        const column *c = &t->columns[i];
        bool clustering = c->kind == COLUMN_CLUSTERING;
        virtual_row_text(v, t->keyspace, t->name, column_text(v->a, c->name_bytes));
        virtual_text(v, "clustering_order", !clustering ? "none" : c->desc ? "desc" : "asc");
        virtual_bytes(v, "column_name_bytes", c->name_bytes);
        virtual_text(v, "kind", kinds[c->kind]);
        virtual_int(v, "position", c->position);
        virtual_text(v, "type", type_cql_name(v->a, c->type));
    }
}

static void put_virtual_columns(virtual_rows *v, const table *t)
{
    if (t->in->virtual_)
        put_columns(v, t);
}

void virtual_columns(virtual_rows *v)
{
    each_table(v, true, put_virtual_columns);
}

/* ---- system_schema.columns ---- */

void virtual_shown_columns(virtual_rows *v)
{
    for (unsigned i = 0; i < v->schema->n_tables; i++) {
        const table *t = v->schema->tables[i];
        if (!t->in->virtual_ && virtual_wants_table(v, t))
            put_columns(v, t->pivot ? t->pivot : t);
    }
}
