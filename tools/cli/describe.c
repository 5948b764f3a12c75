/* describe.c: what there is: keyspaces, column families, the cluster. */
#include "model/schema/options/option_values.h"
#include "tools/cli/family.h"
#include "tools/cli/run.h"
#include "tools/cli/value.h"

static void put_options(cli *c, const char *title, const thrift_map_bytes_bytes *options)
{
    if (options->n)
        buf_printf(&c->out, "      %s:\n", title);
    for (size_t i = 0; i < options->n; i++) {
        buf_str(&c->out, "        ");
        buf_bytes(&c->out, options->v[i].key);
        buf_str(&c->out, ": ");
        buf_bytes(&c->out, options->v[i].value);
        buf_str(&c->out, "\n");
    }
}

static void put_pairs(buf *out, const thrift_map_bytes_bytes *options)
{
    for (size_t i = 0; i < options->n; i++) {
        buf_str(out, i ? ", " : "");
        buf_bytes(out, options->v[i].key);
        buf_str(out, ":");
        buf_bytes(out, options->v[i].value);
    }
}

static void put(cli *c, const char *title, bytes value)
{
    buf_printf(&c->out, "%s: ", title);
    buf_bytes(&c->out, value);
    buf_str(&c->out, "\n");
}

/* Names that are bytes may well be text. */
static bytes column_name(cli *c, const type *names, bytes name)
{
    bytes shown = value_to_text(&c->arena, names, name);
    if (names->kind != TYPE_BLOB || type_validate(type_native(TYPE_TEXT), name, NULL) < 0)
        return shown;
    return bytes_str(arena_printf(&c->arena, "%s (%s)", arena_str(&c->arena, name),
                                  arena_str(&c->arena, shown)));
}

static void put_metadata(cli *c, const thrift_cf_def *def, bytes names_class)
{
    static const char *const index_types[] = {"KEYS", "CUSTOM", "COMPOSITES"};
    const type *names = type_native(TYPE_BLOB);
    value_type(&c->arena, names_class, &names, NULL);
    if (def->column_metadata.n)
        buf_str(&c->out, "      Column Metadata:\n");
    for (size_t i = 0; i < def->column_metadata.n; i++) {
        const thrift_column_def *one = &def->column_metadata.v[i];
        put(c, "        Column Name", column_name(c, names, one->name));
        put(c, "          Validation Class", one->validation_class);
        if (one->index_name.p)
            put(c, "          Index Name", one->index_name);
        if (one->has_index_type && one->index_type >= 0 && one->index_type < 3)
            put(c, "          Index Type", bytes_str(index_types[one->index_type]));
        if (one->index_options.n) {
            buf_str(&c->out, "          Index Options: {");
            put_pairs(&c->out, &one->index_options);
            buf_str(&c->out, "}\n");
        }
    }
}

/* NULL when there are none, or the server cannot tell. */
static const thrift_list_cql_row *read_built(cli *c, const thrift_cf_def *def)
{
    err_info e;
    if (def->column_metadata.n == 0)
        return NULL;
    return cli_query(c, &c->arena,
                     arena_printf(&c->arena,
                                  "SELECT index_name FROM system.\"IndexInfo\" WHERE table_name = "
                                  "'%s'",
                                  arena_str(&c->arena, def->keyspace)),
                     &e);
}

/* Servers keep names of indexes with that of the column family before them, or without. */
static bool is_built(const thrift_list_cql_row *built, bytes name, const char *full)
{
    for (size_t i = 0; built && name.p && i < built->n; i++) {
        const thrift_list_column *row = &built->v[i].columns;
        if (row->n && (bytes_eq(row->v[0].value, name) || bytes_eq_str(row->v[0].value, full)))
            return true;
    }
    return false;
}

/* The indexes that cover all rows. */
static void put_built(cli *c, const thrift_cf_def *def)
{
    const thrift_list_cql_row *built = read_built(c, def);
    const char *family = arena_str(&c->arena, def->name), *before = "";
    buf_str(&c->out, "      Built indexes: [");
    for (size_t i = 0; i < def->column_metadata.n; i++) {
        bytes name = def->column_metadata.v[i].index_name;
        const char *full = arena_printf(&c->arena, "%s.%.*s", family, (int)name.n, name.p);
        if (!is_built(built, name, full))
            continue;
        buf_printf(&c->out, "%s%s", before, full);
        before = ", ";
    }
    buf_str(&c->out, "]\n");
}

static void put_settings(cli *c, const thrift_cf_def *def)
{
    buf *out = &c->out;
    buf_printf(out, "      GC grace seconds: %d\n", def->gc_grace_seconds);
    buf_printf(out, "      Compaction min/max thresholds: %d/%d\n", def->min_compaction_threshold,
               def->max_compaction_threshold);
    buf_printf(out, "      Read repair chance: %s\n",
               option_real_text(&c->arena, def->read_repair_chance));
    buf_printf(out, "      DC Local Read repair chance: %s\n",
               option_real_text(&c->arena, def->dclocal_read_repair_chance));
    buf_printf(out, "      Populate IO Cache on flush: %s\n",
               def->populate_io_cache_on_flush ? "true" : "false");
    buf_printf(out, "      Replicate on write: %s\n", def->replicate_on_write ? "true" : "false");
    put(c, "      Caching", def->caching);
    buf_printf(out, "      Default time to live: %d\n", def->default_time_to_live);
    buf_printf(out, "      Bloom Filter FP chance: %s\n",
               def->has_bloom_filter_fp_chance
                   ? option_real_text(&c->arena, def->bloom_filter_fp_chance)
                   : "default");
    if (def->has_index_interval)
        buf_printf(out, "      Index interval: %d\n", def->index_interval);
    else
        buf_str(out, "      Index interval: default\n");
    put(c, "      Speculative Retry", def->speculative_retry);
}

static void describe_family(cli *c, const thrift_cf_def *def)
{
    bool super = bytes_eq_str(def->column_type, "Super");
    buf_str(&c->out, "    ColumnFamily: ");
    buf_bytes(&c->out, def->name);
    buf_str(&c->out, super ? " (Super)\n" : "\n");
    if (def->comment.n) {
        buf_str(&c->out, "    \"");
        buf_bytes(&c->out, def->comment);
        buf_str(&c->out, "\"\n");
    }
    put(c, "      Key Validation Class", def->key_validation_class);
    put(c, "      Default column value validator", def->default_validation_class);
    buf_str(&c->out, "      Cells sorted by: ");
    buf_bytes(&c->out, def->comparator_type);
    buf_str(&c->out, super ? "/" : "");
    buf_bytes(&c->out, super ? def->subcomparator_type : BYTES_EMPTY);
    buf_str(&c->out, "\n");
    put_settings(c, def);
    put_built(c, def);
    put_metadata(c, def, super ? def->subcomparator_type : def->comparator_type);
    put(c, "      Compaction Strategy", def->compaction_strategy);
    put_options(c, "Compaction Strategy Options", &def->compaction_strategy_options);
    put_options(c, "Compression Options", &def->compression_options);
}

static void describe_keyspace(cli *c, const thrift_ks_def *ks)
{
    buf *out = &c->out;
    buf_str(out, "Keyspace: ");
    buf_bytes(out, ks->name);
    buf_str(out, ":\n");
    put(c, "  Replication Strategy", ks->strategy_class);
    buf_printf(out, "  Durable Writes: %s\n    Options: [", ks->durable_writes ? "true" : "false");
    put_pairs(out, &ks->strategy_options);
    buf_str(out, "]\n  Column Families:\n");
    for (size_t i = 0; i < ks->cf_defs.n; i++)
        describe_family(c, &ks->cf_defs.v[i]);
}

int run_show_keyspaces(cli *c, const statement *s, err_info *e)
{
    thrift_list_ks_def all;
    int r = keyspaces_read(c, &all, e);
    (void)s;
    if (r < 0)
        return r;
    for (size_t i = 0; i < all.n; i++)
        describe_keyspace(c, &all.v[i]);
    family_notice(c);
    return 0;
}

/* The keyspace in use, or what has that name: a keyspace, else a column family in use. */
int run_describe(cli *c, const statement *s, err_info *e)
{
    thrift_list_ks_def all;
    bytes name = s->name.p ? s->name : c->keyspace ? bytes_str(c->keyspace) : BYTES_NULL;
    if (!name.p)
        return err_set(e, ERR_INVALID,
                       "Authenticate to a Keyspace, before using `describe` or "
                       "`describe <column_family>`");
    int r = keyspaces_read(c, &all, e);
    if (r < 0)
        return r;
    const thrift_ks_def *ks = keyspaces_find(&all, name);
    const thrift_ks_def *used = c->keyspace ? keyspaces_find(&all, bytes_str(c->keyspace)) : NULL;
    const thrift_cf_def *def = used ? family_find_def(used, name) : NULL;
    if (!ks && !def)
        return err_set(e, ERR_NOT_FOUND,
                       "There is no keyspace '%s', and no column family of that name in the "
                       "current keyspace. Use cqlsh to describe CQL 3 tables.",
                       arena_str(&c->arena, name));
    if (def && !ks) {
        describe_family(c, def);
        return 0;
    }
    describe_keyspace(c, ks);
    family_notice(c);
    return 0;
}

/* ---- the cluster ---- */

static void put_versions(cli *c, const thrift_map_bytes_list_bytes *versions)
{
    buf_str(&c->out, "   Schema versions: \n");
    for (size_t i = 0; i < versions->n; i++) {
        const thrift_list_bytes *nodes = &versions->v[i].value;
        buf_str(&c->out, "\t");
        buf_bytes(&c->out, versions->v[i].key);
        buf_str(&c->out, ": [");
        for (size_t j = 0; j < nodes->n; j++) {
            buf_str(&c->out, j ? ", " : "");
            buf_bytes(&c->out, nodes->v[j]);
        }
        buf_str(&c->out, "]\n\n");
    }
}

int run_describe_cluster(cli *c, const statement *s, err_info *e)
{
    (void)s;
    const thrift_describe_cluster_name_reply *name = cli_call(
        c, THRIFT_METHOD_DESCRIBE_CLUSTER_NAME, &thrift_describe_cluster_name_args_default, e);
    const thrift_describe_snitch_reply *snitch =
        name ? cli_call(c, THRIFT_METHOD_DESCRIBE_SNITCH, &thrift_describe_snitch_args_default, e)
             : NULL;
    const thrift_describe_partitioner_reply *partitioner =
        snitch ? cli_call(c, THRIFT_METHOD_DESCRIBE_PARTITIONER,
                          &thrift_describe_partitioner_args_default, e)
               : NULL;
    const thrift_describe_schema_versions_reply *versions =
        partitioner ? cli_call(c, THRIFT_METHOD_DESCRIBE_SCHEMA_VERSIONS,
                               &thrift_describe_schema_versions_args_default, e)
                    : NULL;
    if (!versions)
        return e->code;
    buf_str(&c->out, "Cluster Information:\n");
    put(c, "   Name", name->success);
    put(c, "   Snitch", snitch->success);
    put(c, "   Partitioner", partitioner->success);
    put_versions(c, &versions->success);
    return 0;
}

int run_show_cluster_name(cli *c, const statement *s, err_info *e)
{
    (void)s;
    const thrift_describe_cluster_name_reply *reply = cli_call(
        c, THRIFT_METHOD_DESCRIBE_CLUSTER_NAME, &thrift_describe_cluster_name_args_default, e);
    if (!reply)
        return e->code;
    buf_bytes(&c->out, reply->success);
    buf_str(&c->out, "\n");
    return 0;
}

int run_show_api_version(cli *c, const statement *s, err_info *e)
{
    (void)s;
    const thrift_describe_version_reply *reply =
        cli_call(c, THRIFT_METHOD_DESCRIBE_VERSION, &thrift_describe_version_args_default, e);
    if (!reply)
        return e->code;
    buf_bytes(&c->out, reply->success);
    buf_str(&c->out, "\n");
    return 0;
}
