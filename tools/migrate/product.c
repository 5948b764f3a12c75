/* product.c: see product.h. */
#include "tools/migrate/product.h"

#include "base/must.h"
#include "base/text.h"

const char *product_name(product p)
{
    return p == PRODUCT_SCYLLA ? "ScyllaDB" : p == PRODUCT_DSE ? "DSE" : "Cassandra";
}

bool product_is_system_keyspace(const char *keyspace)
{
    static const char *const names[] = {"system",
                                        "system_accord",
                                        "system_auth",
                                        "system_auth_v2",
                                        "system_backups",
                                        "system_cluster_metadata",
                                        "system_distributed",
                                        "system_distributed_everywhere",
                                        "system_replicated_keys",
                                        "system_schema",
                                        "system_traces"};
    return text_is_among(keyspace, names, ARRAY_LEN(names)) ||
           !strncmp(keyspace, TRIAL_PREFIX, strlen(TRIAL_PREFIX));
}

bool product_owns_keyspace(product p, const char *keyspace)
{
    static const char *const dse[] = {
        "HiveMetaStore", "OpsCenter",    "cfs",          "cfs_archive",        "dse_advrep",
        "dse_analytics", "dse_audit",    "dse_insights", "dse_insights_local", "dse_leases",
        "dse_perf",      "dse_security", "dse_system",   "dse_system_local",   "dsefs",
        "solr_admin",    "spark_system"};
    return p == PRODUCT_SCYLLA ? !strcmp(keyspace, "audit")
                               : p == PRODUCT_DSE && text_is_among(keyspace, dse, ARRAY_LEN(dse));
}

static bool ends_with(const char *text, const char *end)
{
    return strlen(text) > strlen(end) && !strcmp(text + strlen(text) - strlen(end), end);
}

/* Ilion names its logs as ScyllaDB does. A user's table may have such a name too. */
static bool is_cdc_log(side *s, const char *keyspace, const char *table, arena *a)
{
    cursor c;
    if (!ends_with(table, "_scylla_cdc_log"))
        return false;
    cursor_open_system(&c, s,
                       "SELECT kind FROM system_schema.columns WHERE keyspace_name = ? AND "
                       "table_name = ? AND column_name = 'cdc$stream_id'",
                       keyspace, table, a);
    bool found = cursor_next(&c);
    cursor_close(&c, &(err_info){0});
    return found;
}

const char *product_table_purpose(side *s, const char *keyspace, const char *table, arena *a)
{
    if (s->product == PRODUCT_SCYLLA && ends_with(table, "$paxos"))
        return "the state of lightweight transactions";
    return is_cdc_log(s, keyspace, table, a) ? "a change data capture log" : NULL;
}

int product_restricts_rows(side *s, const char *keyspace, const char *table, arena *a, err_info *e)
{
    cursor c;
    if (s->product != PRODUCT_DSE || side_version(s) < 300)
        return 0;
    cursor_open_system(
        &c, s,
        "SELECT extensions FROM system_schema.tables WHERE keyspace_name = ? AND table_name = ?",
        keyspace, table, a);
    bool restricts = cursor_next(&c) && cursor_map_value(&c, "extensions", "DSE_RLACA", a);
    return cursor_close(&c, e) < 0 ? e->code : restricts;
}

int product_require_replicas(side *s, const char *keyspace, arena *a, err_info *e)
{
    cursor c;
    if (s->product != PRODUCT_SCYLLA || (s->cl != CL_LOCAL_QUORUM && s->cl != CL_LOCAL_ONE))
        return 0;
    cursor_open_system(&c, s,
                       "SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?",
                       keyspace, NULL, a);
    const char *class = cursor_next(&c) ? cursor_map_value(&c, "replication", "class", a) : NULL;
    bool by_center = class && !strcmp(text_short_class(class), "NetworkTopologyStrategy");
    const char *factor = by_center ? cursor_map_value(&c, "replication", s->data_center, a) : "1";
    int r = cursor_close(&c, e);
    if (r < 0 || (factor && strcmp(factor, "0") != 0))
        return r;
    return err_set(e, ERR_INVALID,
                   "the %s has no replicas in data center %s; connect to a node of another one, "
                   "or use --consistency QUORUM",
                   s->name, s->data_center);
}
