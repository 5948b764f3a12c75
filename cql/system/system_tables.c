/* The virtual tables of keyspace system (and system_virtual_schema): shapes and providers.
 * Shapes as in Cassandra 4.1, plus the schema tables of Cassandra 2 for clients of that age. */
#include "base/alloc.h"
#include "base/version.h"
#include "cql/system/shapes.h"
#include "cql/terms/column_masks.h"
#include "model/cdc/cdc_options.h"

static const column_draft local[] = {P("key", t_text),
                                     R("bootstrapped", t_text),
                                     R("broadcast_address", t_inet),
                                     R("broadcast_port", t_int),
                                     R("cluster_name", t_text),
                                     R("cql_version", t_text),
                                     R("data_center", t_text),
                                     R("gossip_generation", t_int),
                                     R("host_id", t_uuid),
                                     R("ilion_version", t_text),
                                     R("listen_address", t_inet),
                                     R("listen_port", t_int),
                                     R("native_protocol_version", t_text),
                                     R("partitioner", t_text),
                                     R("rack", t_text),
                                     R("release_version", t_text),
                                     R("rpc_address", t_inet),
                                     R("rpc_port", t_int),
                                     R("schema_version", t_uuid),
                                     R("thrift_version", t_text),
                                     R("tokens", t_set_text),
                                     R("truncated_at", t_map_uuid_blob)};
static const column_draft peers[] = {
    P("peer", t_inet),         R("data_center", t_text),    R("host_id", t_uuid),
    R("preferred_ip", t_inet), R("rack", t_text),           R("release_version", t_text),
    R("rpc_address", t_inet),  R("schema_version", t_uuid), R("tokens", t_set_text)};
static const column_draft peers_v2[] = {P("peer", t_inet),           C("peer_port", t_int, 0),
                                        R("data_center", t_text),    R("host_id", t_uuid),
                                        R("native_address", t_inet), R("native_port", t_int),
                                        R("preferred_ip", t_inet),   R("preferred_port", t_int),
                                        R("rack", t_text),           R("release_version", t_text),
                                        R("schema_version", t_uuid), R("tokens", t_set_text)};
static const column_draft schema_keyspaces[] = {
    P("keyspace_name", t_text), R("durable_writes", t_boolean), R("strategy_class", t_text),
    R("strategy_options", t_text)};
static const column_draft schema_columnfamilies[] = {P("keyspace_name", t_text),
                                                     C("columnfamily_name", t_text, 0),
                                                     R("bloom_filter_fp_chance", t_double),
                                                     R("caching", t_text),
                                                     R("cf_id", t_uuid),
                                                     R("column_aliases", t_text),
                                                     R("comment", t_text),
                                                     R("compaction_strategy_class", t_text),
                                                     R("compaction_strategy_options", t_text),
                                                     R("comparator", t_text),
                                                     R("compression_parameters", t_text),
                                                     R("default_time_to_live", t_int),
                                                     R("default_validator", t_text),
                                                     R("dropped_columns", t_map_text_bigint),
                                                     R("gc_grace_seconds", t_int),
                                                     R("index_interval", t_int),
                                                     R("is_dense", t_boolean),
                                                     R("key_aliases", t_text),
                                                     R("key_validator", t_text),
                                                     R("local_read_repair_chance", t_double),
                                                     R("max_compaction_threshold", t_int),
                                                     R("max_index_interval", t_int),
                                                     R("memtable_flush_period_in_ms", t_int),
                                                     R("min_compaction_threshold", t_int),
                                                     R("min_index_interval", t_int),
                                                     R("populate_io_cache_on_flush", t_boolean),
                                                     R("read_repair_chance", t_double),
                                                     R("replicate_on_write", t_boolean),
                                                     R("speculative_retry", t_text),
                                                     R("subcomparator", t_text),
                                                     R("type", t_text),
                                                     R("value_alias", t_text)};
static const column_draft schema_columns[] = {
    P("keyspace_name", t_text),  C("columnfamily_name", t_text, 0),
    C("column_name", t_text, 1), R("component_index", t_int),
    R("index_name", t_text),     R("index_options", t_text),
    R("index_type", t_text),     R("type", t_text),
    R("validator", t_text)};
static const column_draft schema_triggers[] = {
    P("keyspace_name", t_text), C("columnfamily_name", t_text, 0), C("trigger_name", t_text, 1),
    R("trigger_options", t_map_text)};
static const column_draft schema_usertypes[] = {
    P("keyspace_name", t_text), C("type_name", t_text, 0), R("field_names", t_list_text),
    R("field_types", t_list_text)};
static const column_draft schema_functions[] = {P("keyspace_name", t_text),
                                                C("function_name", t_text, 0),
                                                C("signature", t_list_text, 1),
                                                R("argument_names", t_list_text),
                                                R("argument_types", t_list_text),
                                                R("body", t_text),
                                                R("called_on_null_input", t_boolean),
                                                R("language", t_text),
                                                R("return_type", t_text)};
static const column_draft schema_aggregates[] = {
    P("keyspace_name", t_text),     C("aggregate_name", t_text, 0),
    C("signature", t_list_text, 1), R("argument_types", t_list_text),
    R("final_func", t_text),        R("initcond", t_blob),
    R("return_type", t_text),       R("state_func", t_text),
    R("state_type", t_text)};
static const column_draft size_estimates[] = {
    P("keyspace_name", t_text),         C("table_name", t_text, 0),
    C("range_start", t_text, 1),        C("range_end", t_text, 2),
    R("mean_partition_size", t_bigint), R("partitions_count", t_bigint)};
static const column_draft table_estimates[] = {
    P("keyspace_name", t_text),     C("table_name", t_text, 0), C("range_type", t_text, 1),
    C("range_start", t_text, 2),    C("range_end", t_text, 3),  R("mean_partition_size", t_bigint),
    R("partitions_count", t_bigint)};
static const column_draft prepared_statements[] = {
    P("prepared_id", t_blob), R("logged_keyspace", t_text), R("query_string", t_text)};
static const column_draft built_views[] = {P("keyspace_name", t_text), C("view_name", t_text, 0),
                                           R("status_replicated", t_boolean)};
static const column_draft view_builds[] = {P("keyspace_name", t_text),  C("view_name", t_text, 0),
                                           C("start_token", t_text, 1), C("end_token", t_text, 2),
                                           R("keys_built", t_bigint),   R("last_token", t_text)};
static const column_draft index_info[] = {P("table_name", t_text), C("index_name", t_text, 0),
                                          R("value", t_blob)};
static const column_draft sstable_activity[] = {P("keyspace_name", t_text),
                                                P2("columnfamily_name", t_text),
                                                COLUMN("generation", t_int, COLUMN_PARTITION, 2),
                                                R("rate_120m", t_double), R("rate_15m", t_double)};
static const type *const boolean_arg[] = {&t_boolean};
COLLECTION(t_list_boolean, TYPE_LIST, boolean_arg);
static const column_draft column_masks[] = {P("keyspace_name", t_text),
                                            C("table_name", t_text, 0),
                                            C("column_name", t_text, 1),
                                            R("function_argument_nulls", t_list_boolean),
                                            R("function_argument_types", t_list_text),
                                            R("function_argument_values", t_list_text),
                                            R("function_keyspace", t_text),
                                            R("function_name", t_text)};
static const type *const blob_arg[] = {&t_blob};
COLLECTION(t_set_blob, TYPE_SET, blob_arg);
static const column_draft cdc_clocks[] = {P("address", t_text), R("clock", t_timestamp)};
static const column_draft cdc_generations[] = {
    P("key", t_text),
    {{(const uint8_t *)"time", 4}, &t_timestamp, COLUMN_CLUSTERING, 0, .desc = true},
    R("expired", t_timestamp)};
static const column_draft cdc_streams[] = {P("time", t_timestamp), C("range_end", t_bigint, 0),
                                           R("streams", t_set_blob)};
static const column_draft scylla_keyspaces[] = {P("keyspace_name", t_text),
                                                R("initial_tablets", t_int)};
static const column_draft scylla_tables[] = {P("keyspace_name", t_text), C("table_name", t_text, 0),
                                             R("cdc", t_map_text), R("partitioner", t_text)};
static const column_draft v_keyspaces[] = {P("keyspace_name", t_text)};
static const column_draft v_tables[] = {P("keyspace_name", t_text), C("table_name", t_text, 0),
                                        R("comment", t_text)};
static const column_draft v_columns[] = {
    P("keyspace_name", t_text),     C("table_name", t_text, 0),
    C("column_name", t_text, 1),    R("clustering_order", t_text),
    R("column_name_bytes", t_blob), R("kind", t_text),
    R("position", t_int),           R("type", t_text)};

/* ---- providers ---- */

static void local_tokens(virtual_rows *v, const endpoint *e)
{
    const char **items = arena_array(v->a, const char *, e->n_tokens + 1);
    for (unsigned i = 0; i < e->n_tokens; i++)
        items[i] = token_to_text(v->ring->partitioner, e->tokens[i], v->a);
    virtual_list(v, "tokens", items, e->n_tokens);
}

static void local_place(virtual_rows *v, const endpoint *e, uuid schema_version)
{
    virtual_text(v, "data_center", e->dc);
    virtual_text(v, "rack", e->rack);
    virtual_text(v, "release_version", e->release_version);
    virtual_uuid(v, "host_id", e->host_id);
    virtual_uuid(v, "schema_version", schema_version);
    local_tokens(v, e);
}

static void provide_local(virtual_rows *v)
{
    const node_info *info = coordinator_info(v->x->q->c);
    const endpoint *e = &v->ring->endpoints[v->ring->local];
    virtual_row_text(v, "local", NULL, NULL);
    local_place(v, e, v->schema->version);
    virtual_text(v, "bootstrapped", "COMPLETED");
    virtual_text(v, "cluster_name", info->cluster_name);
    virtual_text(v, "cql_version", info->cql_version);
    virtual_text(v, "ilion_version", ILION_VERSION);
    virtual_text(v, "native_protocol_version", info->native_version);
    virtual_text(v, "thrift_version", info->thrift_version);
    virtual_text(v, "partitioner", partitioner_class(info->partitioner));
    virtual_int(v, "gossip_generation", e->generation);
    virtual_inet(v, "broadcast_address", e->address);
    virtual_inet(v, "listen_address", e->listen_address);
    virtual_inet(v, "rpc_address", e->rpc_address);
    virtual_int(v, "broadcast_port", e->storage_port);
    virtual_int(v, "listen_port", e->storage_port);
    virtual_int(v, "rpc_port", e->native_port);
}

static void provide_peers(virtual_rows *v)
{
    for (unsigned i = 0; i < v->ring->n_endpoints; i++) {
        const endpoint *e = &v->ring->endpoints[i];
        bytes key = virtual_inet_value(v, e->address);
        if (i == v->ring->local || !key.p)
            continue;
        virtual_row(v, &key, NULL);
        local_place(v, e, e->schema_version);
        virtual_inet(v, "rpc_address", e->rpc_address);
    }
}

static void provide_peers_v2(virtual_rows *v)
{
    for (unsigned i = 0; i < v->ring->n_endpoints; i++) {
        const endpoint *e = &v->ring->endpoints[i];
        bytes key = virtual_inet_value(v, e->address);
        bytes clustering = arena_be(v->a, e->storage_port, 4);
        if (i == v->ring->local || !key.p)
            continue;
        virtual_row(v, &key, &clustering);
        local_place(v, e, e->schema_version);
        virtual_inet(v, "native_address", e->rpc_address);
        virtual_int(v, "native_port", e->native_port);
    }
}

static void put_prepared(void *arg, const statement *s)
{
    virtual_rows *v = arg;
    const table *t = statement_table(s);
    if (t && !(t->flags & TABLE_VIRTUAL) && !schema_table_by_id(v->schema, &t->id))
        return; /* it goes when it is next asked for */
    bytes key = arena_copy(v->a, bytes_of(s->info.id, sizeof s->info.id));
    virtual_row(v, &key, NULL);
    virtual_text(v, "logged_keyspace", *s->info.keyspace ? s->info.keyspace : NULL);
    virtual_text(v, "query_string", without_secrets(v->schema, s->info.text, v->a));
}

static void provide_prepared(virtual_rows *v)
{
    prepared_cache_walk(v->x->q->by_id, put_prepared, v);
}

/* Those that this node has built, by keyspace. */
static void provide_index_info(virtual_rows *v)
{
    for (unsigned i = 0; i < v->schema->n_tables; i++) {
        const table *t = v->schema->tables[i];
        for (unsigned k = 0; k < t->n_indexes; k++)
            if (coordinator_has_built(v->x->q->c, t, &t->indexes[k]))
                virtual_row_text(v, t->keyspace, t->indexes[k].name, NULL);
    }
}

static void provide_built_views(virtual_rows *v)
{
    for (unsigned i = 0; i < v->schema->n_views; i++) {
        const table *t = v->schema->views[i];
        if (!coordinator_has_built_view(v->x->q->c, t))
            continue;
        virtual_row_text(v, t->keyspace, t->name, NULL);
        virtual_int(v, "status_replicated", true);
    }
}

/* One at a time, along the whole ring. */
static void provide_view_builds(virtual_rows *v)
{
    view_progress p;
    coordinator_get_view_progress(v->x->q->c, &p);
    if (!*p.keyspace)
        return;
    bytes key = arena_copy(v->a, bytes_str(p.keyspace));
    const bytes clustering[] = {arena_copy(v->a, bytes_str(p.view)), BYTES_EMPTY, BYTES_EMPTY};
    virtual_row(v, &key, clustering);
}

static void put_mask(virtual_rows *v, const mask *m)
{
    const unsigned n = m->as.n_args - 1;
    const char **types = arena_array(v->a, const char *, n + 1);
    const char **values = arena_array(v->a, const char *, n + 1);
    bytes *nulls = arena_array(v->a, bytes, n + 1);
    for (unsigned i = 0; i < n; i++) {
        const type *t = m->as.args[i + 1];
        const bytes value = m->args[i + 1];
        types[i] = type_cql_name(v->a, t);
        values[i] = value.p ? type_to_text(v->a, t, value, false) : "";
        nulls[i] = value.p ? BYTES_LIT("\0") : BYTES_LIT("\1");
    }
    const type *booleans = type_list(v->a, type_native(TYPE_BOOLEAN), true);
    virtual_bytes(v, "function_argument_nulls", elements_build(v->a, booleans, nulls, n));
    virtual_list(v, "function_argument_types", types, n);
    virtual_list(v, "function_argument_values", values, n);
    virtual_text(v, "function_keyspace", m->keyspace);
    virtual_text(v, "function_name", m->as.name);
}

static void put_masks(virtual_rows *v, const table *t)
{
    for (const column *c = t->columns; c < t->columns + t->n_columns; c++) {
        const char *call = masks_find(v->schema, t, c->name_bytes);
        if (!call)
            continue;
        const mask m = mask_decode(t->in, c->type, call, v->a);
        virtual_row_text(v, t->keyspace, t->name, c->name);
        put_mask(v, &m);
    }
}

/* The masks are stored as extensions of their tables. */
static void provide_column_masks(virtual_rows *v)
{
    for (unsigned i = 0; i < v->schema->n_tables; i++)
        if (virtual_wants_table(v, v->schema->tables[i]))
            put_masks(v, v->schema->tables[i]);
}

/* Only tables with CDC have a property here. The partitioner is null even for their logs, which
 * are placed like any other table. */
static void provide_scylla_tables(virtual_rows *v)
{
    for (unsigned i = 0; i < v->schema->n_tables; i++) {
        const table *t = v->schema->tables[i];
        if (!t->options.capture.enabled || !virtual_wants_table(v, t))
            continue;
        const options cdc = cdc_options_map(&t->options.capture, v->a);
        const char **items = arena_array(v->a, const char *, 2 * cdc.n);
        for (unsigned k = 0; k < cdc.n; k++) {
            items[2 * k] = cdc.p[k].name;
            items[2 * k + 1] = cdc.p[k].value;
        }
        virtual_row_text(v, t->keyspace, t->name, NULL);
        virtual_list(v, "cdc", items, 2 * cdc.n);
    }
}

/* ---- the list of them ---- */

#define ANNOTATED                                                                                  \
    P("object_type", t_text), P2("keyspace_name", t_text), C("table_name", t_text, 0),             \
        C("column_name", t_text, 1), C("udt_name", t_text, 2), C("field_name", t_text, 3)
static const column_draft schema_comments[] = {ANNOTATED, R("comment", t_text)};
static const column_draft schema_security_labels[] = {ANNOTATED, R("security_label", t_text)};

#define SYSTEM(n, cols, fn) VIRTUAL_TABLE("system", n, "", cols, fn)
#define SCHEMA(n, comment, cols, fn) VIRTUAL_TABLE("system_virtual_schema", n, comment, cols, fn)

static const virtual_table virtuals[] = {
    SYSTEM("local", local, provide_local),
    SYSTEM("peers", peers, provide_peers),
    SYSTEM("peers_v2", peers_v2, provide_peers_v2),
    SYSTEM("schema_keyspaces", schema_keyspaces, virtual_schema_keyspaces),
    SYSTEM("schema_columnfamilies", schema_columnfamilies, virtual_schema_columnfamilies),
    SYSTEM("schema_columns", schema_columns, virtual_schema_columns),
    SYSTEM("schema_triggers", schema_triggers, NULL),
    SYSTEM("schema_usertypes", schema_usertypes, virtual_schema_usertypes),
    SYSTEM("schema_functions", schema_functions, NULL),
    SYSTEM("schema_aggregates", schema_aggregates, NULL),
    SYSTEM("size_estimates", size_estimates, NULL),
    SYSTEM("table_estimates", table_estimates, NULL),
    SYSTEM("prepared_statements", prepared_statements, provide_prepared),
    SYSTEM("built_views", built_views, provide_built_views),
    SYSTEM("view_builds_in_progress", view_builds, provide_view_builds),
    SYSTEM("IndexInfo", index_info, provide_index_info),
    SYSTEM("sstable_activity", sstable_activity, NULL),
    VIRTUAL_TABLE("system_schema", "column_masks", "column dynamic data masks", column_masks,
                  provide_column_masks),
    VIRTUAL_TABLE("system_schema", "scylla_keyspaces", "empty, for readers of CDC logs",
                  scylla_keyspaces, NULL),
    VIRTUAL_TABLE("system_schema", "scylla_tables", "table options, for ScyllaDB's drivers",
                  scylla_tables, provide_scylla_tables),
    VIRTUAL_TABLE("system_distributed", "cdc_clocks", "", cdc_clocks, NULL),
    VIRTUAL_TABLE("system_distributed", "cdc_generation_timestamps",
                  "the generation of CDC streams", cdc_generations, virtual_cdc_generations),
    VIRTUAL_TABLE("system_distributed", "cdc_streams_descriptions_v2", "the CDC streams",
                  cdc_streams, virtual_cdc_streams),
    VIRTUAL_TABLE("system_views", "schema_comments", "", schema_comments, virtual_schema_comments),
    VIRTUAL_TABLE("system_views", "schema_security_labels", "", schema_security_labels,
                  virtual_schema_security_labels),
    SCHEMA("keyspaces", "virtual keyspace definitions", v_keyspaces, virtual_keyspaces),
    SCHEMA("tables", "virtual table definitions", v_tables, virtual_tables),
    SCHEMA("columns", "virtual column definitions", v_columns, virtual_columns),
};

virtual_fn *virtual_find(const cql *q, const table *t)
{
    for (size_t i = 0; i < ARRAY_LEN(virtuals); i++)
        if (virtuals[i].fn && strcmp(virtuals[i].keyspace, t->keyspace) == 0 &&
            strcmp(virtuals[i].name, t->name) == 0)
            return virtuals[i].fn;
    return q->find_view ? q->find_view(t->name) : NULL;
}

static void put_draft(const virtual_table *t, table_draft *ret)
{
    *ret = (table_draft){.keyspace = t->keyspace,
                         .name = t->name,
                         .flags = TABLE_COMPOUND | TABLE_VIRTUAL,
                         .n_columns = t->n,
                         .columns = (column_draft *)t->columns,
                         .options = table_options_default};
    ret->options.comment = t->comment;
}

/* Filled anew by each call, always the same: constants that C cannot write as such. */
static table_draft drafts[ARRAY_LEN(virtuals) + VIEWS_MAX];

const table_draft *cql_virtual_tables(unsigned *ret_n)
{
    unsigned n = 0;
    for (size_t i = 0; i < ARRAY_LEN(virtuals); i++)
        put_draft(&virtuals[i], &drafts[n++]);
    for (const virtual_table *t = virtual_views; t->name; t++)
        put_draft(t, &drafts[n++]);
    must(n <= ARRAY_LEN(drafts));
    *ret_n = n;
    return drafts;
}

void cql_set_virtual_tables(cql *q, virtual_fn *(*find)(const char *table), void *around)
{
    q->find_view = find;
    q->around = around;
}
