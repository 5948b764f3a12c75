/* views.h: virtual tables that tell of the node itself: its clients, caches, settings, ...
 *
 * Shapes are Cassandra's (cql/system/system_views.c); each function here fills one of them.
 */
#pragma once
#include "cql/system/virtual.h"
#include "server/node.h"

/* Which function answers a table; NULL: none. */
virtual_fn *view_find(const char *table);

static inline node *node_of(const virtual_rows *v)
{
    return v->around;
}

void view_time(virtual_rows *v, const char *column, int64_t ms); /* a timestamp */
bytes view_int_value(virtual_rows *v, uint32_t n);

virtual_fn view_caches, view_clients, view_gossip_info, view_pending_hints, view_settings,
    view_snapshots, view_sstable_tasks, view_system_logs, view_system_properties, view_thread_pools;
/* Of each table that is stored (tables.c). */
virtual_fn view_coordinator_read_latency, view_coordinator_scan_latency,
    view_coordinator_write_latency, view_disk_usage, view_local_read_latency,
    view_local_scan_latency, view_local_write_latency, view_max_partition_size,
    view_max_sstable_duration, view_max_sstable_size, view_rows_per_read, view_tombstones_per_read;
/* Of what clients ask (requests.c), and of what goes between nodes (upkeep.c). */
virtual_fn view_batch_metrics, view_cql_metrics, view_queries;
virtual_fn view_repairs, view_streaming;
virtual_fn view_internode_inbound, view_internode_outbound;
virtual_fn view_repair_jobs, view_repair_participates, view_repair_sessions,
    view_repair_validations;
/* Of indexes (indexes.c), and of logins (logins.c). */
virtual_fn view_sai_column_indexes, view_sai_sstable_index_segments, view_sai_sstable_indexes;
virtual_fn view_cidr_counts, view_cidr_latencies, view_credentials_cache_keys,
    view_network_permissions_cache_keys, view_permissions_cache_keys, view_roles_cache_keys;
/* estimates.c */
virtual_fn view_size_estimates, view_table_estimates;
