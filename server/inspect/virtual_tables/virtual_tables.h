/* virtual_tables.h: virtual tables that describe the node: its clients, caches, settings and so on.
 *
 * Their definitions are Cassandra's (cql/system/system_views.c). Each function here fills one
 * table.
 */
#pragma once
#include "cql/system/virtual.h"
#include "server/core/node.h"

/* The function that fills a table; NULL if there is none. */
virtual_fn *virtual_table_find(const char *table);

static inline node *node_of(const virtual_rows *v)
{
    return v->around;
}

void virtual_time(virtual_rows *v, const char *column, int64_t ms); /* a timestamp */

virtual_fn fill_caches, fill_clients, fill_gossip_info, fill_pending_hints, fill_settings,
    fill_snapshots, fill_sstable_tasks, fill_system_logs, fill_system_properties, fill_thread_pools;
/* tables.c */
virtual_fn fill_coordinator_read_latency, fill_coordinator_scan_latency,
    fill_coordinator_write_latency, fill_disk_usage, fill_local_read_latency,
    fill_local_scan_latency, fill_local_write_latency, fill_max_partition_size,
    fill_max_sstable_duration, fill_max_sstable_size, fill_rows_per_read, fill_tombstones_per_read;
/* requests.c, streams.c, internode.c and repairs.c */
virtual_fn fill_batch_metrics, fill_cql_metrics, fill_queries;
virtual_fn fill_streaming;
virtual_fn fill_internode_inbound, fill_internode_outbound;
virtual_fn fill_repairs, fill_repair_jobs, fill_repair_participates, fill_repair_sessions,
    fill_repair_validations;
/* indexes.c and logins.c */
virtual_fn fill_sai_column_indexes, fill_sai_sstable_index_segments, fill_sai_sstable_indexes;
virtual_fn fill_cidr_counts, fill_cidr_latencies, fill_credentials_cache_keys,
    fill_network_permissions_cache_keys, fill_permissions_cache_keys, fill_roles_cache_keys;
/* clocks.c */
virtual_fn fill_cdc_clocks;
/* estimates.c */
virtual_fn fill_size_estimates, fill_table_estimates;
/* diagnosis.c and slow.c */
virtual_fn fill_statement_stats, fill_top_partitions, fill_slow_queries;
