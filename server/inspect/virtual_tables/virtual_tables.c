/* The function for each virtual table, and the virtual tables that describe the whole node. */
#include "server/inspect/virtual_tables/virtual_tables.h"

#include <math.h>
#include <string.h>

#include "coordinator/hints/hints.h"
#include "server/inspect/pools.h"
#include "server/native/clients.h"
#include "storage/compaction/control.h"
#include "storage/read/caches.h"

virtual_fn *virtual_table_find(const char *table)
{
    static const struct {
        const char *table;
        virtual_fn *fn;
    } all[] = {
        {"batch_metrics", fill_batch_metrics},
        {"caches", fill_caches},
        {"cdc_clocks", fill_cdc_clocks},
        {"cidr_filtering_metrics_counts", fill_cidr_counts},
        {"cidr_filtering_metrics_latencies", fill_cidr_latencies},
        {"clients", fill_clients},
        {"coordinator_read_latency", fill_coordinator_read_latency},
        {"coordinator_scan_latency", fill_coordinator_scan_latency},
        {"coordinator_write_latency", fill_coordinator_write_latency},
        {"cql_metrics", fill_cql_metrics},
        {"credentials_cache_keys", fill_credentials_cache_keys},
        {"disk_usage", fill_disk_usage},
        {"gossip_info", fill_gossip_info},
        {"internode_inbound", fill_internode_inbound},
        {"internode_outbound", fill_internode_outbound},
        {"local_read_latency", fill_local_read_latency},
        {"local_scan_latency", fill_local_scan_latency},
        {"local_write_latency", fill_local_write_latency},
        {"max_partition_size", fill_max_partition_size},
        {"max_sstable_duration", fill_max_sstable_duration},
        {"max_sstable_size", fill_max_sstable_size},
        {"network_permissions_cache_keys", fill_network_permissions_cache_keys},
        {"pending_hints", fill_pending_hints},
        {"permissions_cache_keys", fill_permissions_cache_keys},
        {"queries", fill_queries},
        {"repair_jobs", fill_repair_jobs},
        {"repair_participates", fill_repair_participates},
        {"repair_sessions", fill_repair_sessions},
        {"repair_validations", fill_repair_validations},
        {"repairs", fill_repairs},
        {"roles_cache_keys", fill_roles_cache_keys},
        {"rows_per_read", fill_rows_per_read},
        {"sai_column_indexes", fill_sai_column_indexes},
        {"sai_sstable_index_segments", fill_sai_sstable_index_segments},
        {"sai_sstable_indexes", fill_sai_sstable_indexes},
        {"settings", fill_settings},
        {"size_estimates", fill_size_estimates},
        {"slow_queries", fill_slow_queries},
        {"snapshots", fill_snapshots},
        {"sstable_tasks", fill_sstable_tasks},
        {"statement_stats", fill_statement_stats},
        {"streaming", fill_streaming},
        {"system_logs", fill_system_logs},
        {"system_properties", fill_system_properties},
        {"table_estimates", fill_table_estimates},
        {"thread_pools", fill_thread_pools},
        {"tombstones_per_read", fill_tombstones_per_read},
        {"top_partitions", fill_top_partitions},
    };
    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        if (strcmp(all[i].table, table) == 0)
            return all[i].fn;
    return NULL;
}

/* ---- caches ---- */

static void put_cache(virtual_rows *v, const char *name, const cache_figures *f)
{
    double up_s = (double)(env_now_us(v->x->rq.env) - node_of(v)->info.started_us) / 1e6 + 1;
    virtual_row_text(v, name, NULL, NULL);
    virtual_int(v, "capacity_bytes", (int64_t)f->capacity);
    virtual_int(v, "entry_count", (int64_t)f->entries);
    virtual_int(v, "hit_count", (int64_t)f->hits);
    virtual_double(v, "hit_ratio", f->requests ? (double)f->hits / (double)f->requests : NAN);
    virtual_int(v, "recent_hit_rate_per_second", (int64_t)((double)f->hits / up_s));
    virtual_int(v, "recent_request_rate_per_second", (int64_t)((double)f->requests / up_s));
    virtual_int(v, "request_count", (int64_t)f->requests);
    virtual_int(v, "size_bytes", (int64_t)f->bytes);
}

void fill_caches(virtual_rows *v)
{
    cache_figures f;
    storage_cache_figures(node_of(v)->storage, CACHE_KEYS, &f);
    put_cache(v, "keys", &f);
    storage_cache_figures(node_of(v)->storage, CACHE_ROWS, &f);
    put_cache(v, "rows", &f);
}

/* ---- clients ---- */

static void put_options(virtual_rows *v, const native_pairs *options)
{
    const type *t = table_column(v->table, BYTES_LIT("client_options"))->type;
    bytes *both = arena_array(v->a, bytes, 2 * (size_t)options->n + 1);
    for (unsigned i = 0; i < options->n; i++) {
        both[2 * i] = options->names[i];
        both[2 * i + 1] = options->values[i];
    }
    qsort(both, options->n, 2 * sizeof *both, bytes_order);
    virtual_bytes(v, "client_options", elements_build(v->a, t, both, 2 * options->n));
}

static void put_client(virtual_rows *v, const native_client *c)
{
    bytes key = virtual_inet_value(v, c->address), port = arena_be(v->a, c->port, 4);
    virtual_row(v, &key, &port);
    put_options(v, &c->options);
    virtual_text(v, "connection_stage", c->ready ? "ready" : "established");
    virtual_text(v, "driver_name", native_client_option(c, "DRIVER_NAME", v->a));
    virtual_text(v, "driver_version", native_client_option(c, "DRIVER_VERSION", v->a));
    virtual_text(v, "hostname", c->address);
    virtual_text(v, "keyspace_name", *c->keyspace ? c->keyspace : NULL);
    virtual_int(v, "protocol_version", c->version);
    virtual_int(v, "request_count", (int64_t)c->requests);
    virtual_text(v, "ssl_cipher_suite", c->cipher);
    virtual_flag(v, "ssl_enabled", c->tls);
    virtual_text(v, "ssl_protocol", c->tls);
    virtual_text(v, "username", c->user);
}

void co_fn fill_clients(virtual_rows *v)
{
    native_clients all = {.arena = v->a};
    native_list_clients(node_of(v), &all);
    for (unsigned i = 0; i < all.n; i++)
        put_client(v, &all.at[i]);
}

/* ---- work in progress ---- */

void fill_thread_pools(virtual_rows *v)
{
    const node_pool *pools;
    unsigned n = node_list_pools(node_of(v), v->a, &pools);
    for (unsigned i = 0; i < n; i++) {
        const node_pool *p = &pools[i];
        if (!p->name)
            continue;
        virtual_row_text(v, p->name, NULL, NULL);
        virtual_int(v, "active_tasks", (int64_t)p->active);
        virtual_int(v, "pending_tasks", (int64_t)p->pending);
        virtual_int(v, "completed_tasks", (int64_t)p->completed);
        virtual_int(v, "blocked_tasks", 0);
        virtual_int(v, "blocked_tasks_all_time", 0);
    }
}

static void put_task(virtual_rows *v, const table *t, const compaction_status *c)
{
    bytes key = bytes_str(t->keyspace);
    bytes clustering[] = {bytes_str(t->name), arena_copy(v->a, uuid_bytes(&c->id))};
    virtual_row(v, &key, clustering);
    virtual_double(v, "completion_ratio",
                   c->total_bytes ? (double)c->done_bytes / (double)c->total_bytes : 0);
    virtual_text(v, "kind", compaction_kind_name(c->kind));
    virtual_int(v, "progress", (int64_t)c->done_bytes);
    virtual_int(v, "total", (int64_t)c->total_bytes);
    virtual_text(v, "unit", "bytes");
}

void fill_sstable_tasks(virtual_rows *v)
{
    const compaction_status *running;
    unsigned n = storage_list_compactions(node_of(v)->storage, v->a, &running);
    for (unsigned i = 0; i < n; i++) {
        const table *t = schema_table_by_id(v->schema, &running[i].table);
        if (t)
            put_task(v, t, &running[i]);
    }
}

/* ---- hints ---- */

void virtual_time(virtual_rows *v, const char *column, int64_t ms)
{
    virtual_bytes(v, column, arena_be(v->a, ms, 8));
}

void co_fn fill_pending_hints(virtual_rows *v)
{
    const hint_owed *owed;
    hints *h = coordinator_hints(node_of(v)->coordinator);
    unsigned n = h ? hints_list(h, v->a, &owed) : 0;
    for (unsigned i = 0; i < n; i++) {
        bytes key = arena_copy(v->a, uuid_bytes(&owed[i].host));
        const endpoint *e = ring_host(v->ring, &owed[i].host);
        virtual_row(v, &key, NULL);
        virtual_int(v, "files", owed[i].files);
        virtual_time(v, "oldest", owed[i].oldest_ms);
        virtual_time(v, "newest", owed[i].newest_ms);
        if (!e)
            continue;
        virtual_inet(v, "address", e->address);
        virtual_int(v, "port", e->storage_port);
        virtual_text(v, "dc", e->dc);
        virtual_text(v, "rack", e->rack);
        virtual_text(v, "status", e->alive ? "UP" : "DOWN");
    }
}

/* ---- gossip ---- */

/* As Cassandra gossips it: with the first token. */
static const char *status_of(virtual_rows *v, const endpoint *e)
{
    static const char *const names[] = {[ENDPOINT_NORMAL] = "NORMAL",
                                        [ENDPOINT_JOINING] = "BOOT",
                                        [ENDPOINT_LEAVING] = "LEAVING",
                                        [ENDPOINT_MOVING] = "MOVING",
                                        [ENDPOINT_COORDINATOR] = STATUS_COORDINATOR};
    if (!e->n_tokens)
        return names[e->status];
    return arena_printf(v->a, "%s,%s", names[e->status],
                        token_to_text(v->ring->partitioner, e->tokens[0], v->a));
}

static void put_endpoint(virtual_rows *v, const endpoint *e)
{
    char id[UUID_TEXT];
    bytes key = virtual_inet_value(v, e->address), port = arena_be(v->a, e->storage_port, 4);
    virtual_row(v, &key, &port);
    virtual_text(v, "hostname", e->address);
    virtual_int(v, "generation", e->generation);
    virtual_int(v, "heartbeat", e->heartbeat);
    virtual_text(v, "dc", e->dc);
    virtual_text(v, "rack", e->rack);
    virtual_text(v, "host_id", arena_strdup(v->a, uuid_format(e->host_id, id)));
    virtual_text(v, "schema", arena_strdup(v->a, uuid_format(e->schema_version, id)));
    virtual_text(v, "load", arena_printf(v->a, "%.1f", e->load_bytes));
    virtual_text(v, "release_version", e->release_version);
    virtual_text(v, "rpc_address", e->rpc_address);
    virtual_text(v, "native_address_and_port",
                 arena_printf(v->a, "%s:%u", e->rpc_address, e->native_port));
    virtual_text(v, "rpc_ready", e->serves ? "true" : "false");
    virtual_text(v, "status", status_of(v, e));
    virtual_text(v, "status_with_port", status_of(v, e));
}

void fill_gossip_info(virtual_rows *v)
{
    for (unsigned i = 0; i < v->ring->n_endpoints; i++)
        put_endpoint(v, &v->ring->endpoints[i]);
}
