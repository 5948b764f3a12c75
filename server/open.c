#include "server/open.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/must.h"
#include "config/cgroup.h"
#include "coordinator/hints/hints.h"
#include "coordinator/maintenance/denylist_table.h"
#include "coordinator/recovery/recovery.h"
#include "coordinator/repair/repair.h"
#include "coordinator/stream/stream.h"
#include "cql/saved_statements.h"
#include "server/backup/backup.h"
#include "server/clients/admission.h"
#include "server/clients/guardrails.h"
#include "server/clients/logins.h"
#include "server/clients/tasks.h"
#include "server/core/corruption_advice.h"
#include "server/core/encryption.h"
#include "server/core/protections.h"
#include "server/core/state.h"
#include "server/core/version.h"
#include "server/identity/services.h"
#include "server/inspect/virtual_tables/virtual_tables.h"
#include "server/listen/listen.h"
#include "server/membership/clocks/ring_time.h"
#include "server/membership/cluster.h"
#include "server/membership/founding.h"
#include "server/membership/join.h"
#include "server/membership/membership.h"
#include "server/membership/schema_rescue.h"
#include "server/native/connection.h"
#include "server/observe/audit/audit.h"
#include "server/observe/compaction_history.h"
#include "server/observe/slow_queries.h"
#include "server/observe/statement_stats.h"
#include "server/observe/storage_guards.h"
#include "server/observe/tracing.h"
#include "server/operations/kept_settings.h"
#include "server/operations/restore.h"
#include "server/operations/settings.h"
#include "server/thrift/calls/column_moves.h"
#include "storage/maintenance/import.h"
#include "storage/maintenance/maintenance.h"
#include "storage/read/caches.h"
#include "storage/restore/restore.h"
#include "storage/storage.h"

enum { KEY_CACHE_BYTES = 8 << 20 }; /* unless said */
enum { OPERATOR_WORK_WAIT_US = 2000000 };

/* ---- storage ---- */

/* Directory names; called from flushing threads. */
static bool name_of(void *arg, const uuid *id, arena *a, const char **ret_keyspace,
                    const char **ret_table)
{
    node *n = arg;
    if (!n->coordinator)
        return false;
    schema *s = coordinator_newest_schema(n->coordinator);
    const table *t = schema_table_by_id(s, id);
    if (t) {
        *ret_keyspace = arena_strdup(a, t->keyspace);
        *ret_table = arena_strdup(a, t->name);
    }
    schema_unref(s);
    return t != NULL;
}

static const char *schema_of(void *arg, const uuid *id, arena *a)
{
    node *n = arg;
    if (!n->coordinator)
        return NULL;
    schema *s = coordinator_newest_schema(n->coordinator);
    const table *t = schema_table_by_id(s, id);
    const char *text = t ? cql_schema_of_snapshot(t, a) : NULL;
    schema_unref(s);
    return text;
}

static void co_fn on_import(void *arg, import_event *e)
{
    node *n = arg;
    (e->done ? recovery_end_import : recovery_begin_import)(n->coordinator, e);
    backups_note_unlogged(n->backups, e->table);
    coordinator_import_into_views(n->coordinator, e->table, e->done);
}

/* Reports the tables that were restored from files to the continuous backup. Storage keeps its list
 * until restore_finish, so an interrupted start reports them again. */
static void co_fn note_restored_tables(node *n)
{
    const restored_table *t;
    for (size_t i = 0; (t = storage_restored_at(n->storage, i)); i++)
        if (t->kinds & (RESTORED_FOLDER | RESTORED_REWOUND))
            backups_note_unlogged(n->backups, &t->id);
}

/* Any thread; called again with every request that fails. */
static void on_failure(void *arg, failure_policy policy, const err_info *why)
{
    enum { EXIT_DISK = 100 };
    node *n = arg;
    if (policy == POLICY_DIE) {
        log_error(n->home->log, "A disk has failed and the failure policy is die: %s", why->text);
        _exit(EXIT_DISK);
    }
    node_retire(n, why);
}

static cache_options cache_of(int64_t bytes, int64_t save_period_ms, int64_t keys_to_save)
{
    return (cache_options){.bytes = (uint64_t)bytes,
                           .save_period_s = (uint32_t)((save_period_ms + 999) / 1000),
                           .keys_to_save = (uint64_t)keys_to_save};
}

/* The policies die and stop_paranoid take corruption for a failure of the whole disk. */
static bool heals_corruption(const config *c)
{
    failure_policy p = (failure_policy)c->disk_failure_policy;
    return c->auto_heal && p != POLICY_DIE && p != POLICY_STOP_PARANOID;
}

static int co_fn open_storage(node *n, err_info *err)
{
    const config *c = n->config;
    int64_t key_cache =
        c->key_cache_size_bytes == CONFIG_AUTO ? KEY_CACHE_BYTES : c->key_cache_size_bytes;
    storage_options o = {
        .data_dir = c->data_file_directories.p[0],
        .commitlog_dir = c->commitlog_directory,
        .cluster_name = c->cluster_name,
        .partitioner = n->info.partitioner,
        .sync =
            c->commitlog_sync == COMMITLOG_PERIODIC || c->skip_syncs ? SYNC_PERIODIC : SYNC_BATCH,
        .sync_period_ms = (uint32_t)c->commitlog_sync_period_ms,
        .segment_bytes = (uint64_t)c->commitlog_segment_size_bytes,
        .commitlog_total_bytes = (uint64_t)c->commitlog_total_space_bytes,
        .memory_bytes = (uint64_t)c->memory_bytes,
        .disk_bytes = (uint64_t)c->disk_bytes,
        .memtable_bytes = (uint64_t)c->memtable_heap_space_bytes,
        .memtable_base_bytes = (uint64_t)c->memtable_base_bytes,
        .memtable_cleanup = c->memtable_cleanup_threshold,
        .flush_writers = (unsigned)c->memtable_flush_writers,
        .compaction_bytes = (uint64_t)c->request_memory_budget_bytes / 2,
        .mutation_bytes = (uint64_t)c->max_mutation_size_bytes,
        .shard_bytes = c->compaction_shard_size_bytes == CONFIG_AUTO
                           ? 0
                           : (uint64_t)c->compaction_shard_size_bytes,
        .reserve_bytes =
            c->disk_reserve_bytes == CONFIG_AUTO ? RESERVE_AUTO : (uint64_t)c->disk_reserve_bytes,
        .max_open_sstables = (unsigned)c->max_open_sstables,
        .block_cache_bytes = (uint64_t)(c->file_cache_size_bytes - c->hot_rows_bytes),
        .index_cache_bytes = (uint64_t)c->index_cache_bytes,
        .hot_rows_bytes = (uint64_t)c->hot_rows_bytes,
        .hot_rows_may_grow = c->hot_rows_may_grow,
        .caches = {[CACHE_KEYS] =
                       cache_of(key_cache, c->key_cache_save_period_ms, c->key_cache_keys_to_save),
                   [CACHE_ROWS] = cache_of(c->row_cache_size_bytes, c->row_cache_save_period_ms,
                                           c->row_cache_keys_to_save)},
        .saved_caches_dir = c->saved_caches_directory,
        .generations_from_clock = true,
        .disk_failure = (failure_policy)c->disk_failure_policy,
        .opens_without_corrupt = heals_corruption(c),
        .commit_failure = (failure_policy)c->commit_failure_policy,
        .archiving = {.archive_command = c->archive_command,
                      .restore_command = c->restore_command,
                      .restore_directories = c->restore_directories.p,
                      .n_restore_directories = (unsigned)c->restore_directories.n,
                      .restore_until = c->restore_until,
                      .restore_until_us = c->restore_until_us,
                      .ship = c->backup_continuous ? backups_ship_segment : NULL,
                      .gives_up = c->backup_continuous ? backups_give_up_segment : NULL,
                      .ship_arg = n},
        .name_of = name_of,
        .schema_of = schema_of,
        .columns_of = restore_columns_of,
        .name_arg = n,
        .incremental_backups = c->incremental_backups,
        .snapshot_before_compaction = c->snapshot_before_compaction,
        .never_purge_tombstones = c->never_purge_tombstones,
        .on_failure = on_failure,
        .failure_arg = n,
        .on_import = on_import,
        .import_arg = n,
        .on_compaction = compaction_history_note,
        .compaction_arg = n,
        .watch = storage_guards_watch,
        .watch_arg = n,
    };
    int r = storage_open(n->home, &o, &n->storage, err);
    if (r < 0)
        return r;
    storage_set_compaction_limit_elastic(n->storage, c->compaction_limit_is_default);
    storage_limit_compactions(n->storage, (unsigned)c->concurrent_compactors,
                              (uint64_t)c->compaction_throughput_bytes_per_s);
    return 0;
}

/* ---- start ---- */

static int co_fn open_cluster(node *n, err_info *err)
{
    const config *c = n->config;
    arena a;
    arena_init(&a, 4096);
    endpoint self = {
        .address = c->broadcast_address,
        .listen_address = c->listen_address,
        .rpc_address = c->broadcast_rpc_address,
        .storage_port = (uint16_t)c->storage_port,
        .native_port = (uint16_t)c->native_transport_port,
        .thrift_port = (uint16_t)c->rpc_port,
        .release_version = n->info.release_version,
        .dc = c->dc,
        .rack = c->rack,
        .alive = true,
    };
    int r = state_identity(n, &a, &self, err);
    if (r == 0)
        r = cluster_open(n, &self, err);
    arena_done(&a);
    return r;
}

static void co_fn open_cql(node *n)
{
    const config *c = n->config;
    cql_limits limits = {
        .batch_warn_bytes = c->batch_size_warn_threshold_bytes,
        .batch_fail_bytes = c->batch_size_fail_threshold_bytes,
        .unlogged_partitions_warn = c->unlogged_batch_across_partitions_warn_threshold,
        .unsafe_expiration = c->allow_unsafe_expiration,
        .tombstones_warn = c->tombstone_warn_threshold,
        .keyspace_factor = (int)c->default_keyspace_rf,
        .changes_replication = c->auto_replication_change,
        .functions_disabled = !c->functions,
        .function_warn_ms = c->functions_warn_timeout_ms,
        .function_fail_ms = c->functions_fail_timeout_ms,
        .is_strict = c->strict_cql,
        .late_expiry = c->storage_compatibility_mode != COMPATIBLE_CASSANDRA_4,
        .overflow_policy = (overflow_policy)c->expiry_overflow_policy,
        .memtables = c->memtable_configurations.p,
        .n_memtables = c->memtable_configurations.n,
        .annotation_max = {c->max_comment_length, c->max_security_label_length},
        .guards = guardrails_for_statements(n),
    };
    auth_params auth = logins_configured(c, n->n_workers);
    auth.external = identity_services_logins(n);
    n->cql = cql_new(n->coordinator, (size_t)c->prepared_statements_cache_size_bytes);
    cql_set_limits(n->cql, &limits);
    cql_set_auth(n->cql, &auth);
    cql_set_virtual_tables(n->cql, virtual_table_find, n);
    n->saved_statements = saved_statements_open(n->cql, n->home, c->saved_caches_directory);
}

static hints_options hints_configured(const config *c)
{
    return (hints_options){
        .dir = c->hints_directory,
        .only = c->hinted_handoff_datacenters.p,
        .n_only = c->hinted_handoff_datacenters.n,
        .disabled = c->hinted_handoff_disabled_datacenters.p,
        .n_disabled = c->hinted_handoff_disabled_datacenters.n,
        .settings = {.enabled = c->hinted_handoff,
                     .window_ms = c->max_hint_window_ms,
                     .throttle_bytes_per_s = (uint64_t)c->hinted_handoff_throttle_bytes},
        .flush_period_us = c->hints_flush_period_ms * 1000,
        .deliveries = (unsigned)c->max_hints_delivery_threads,
        .file_bytes = (uint64_t)c->max_hints_file_size_bytes,
        .host_bytes = (uint64_t)c->max_hints_size_per_host_bytes,
        .memory_bytes = (uint64_t)c->hints_memory_bytes,
        .compress = c->hints_compression != NULL,
    };
}

static auto_repair_options repair_configured(const config *c)
{
    return (auto_repair_options){.enabled = c->auto_repair,
                                 .delay_us = c->auto_repair_delay_ms * 1000,
                                 .check_us = c->auto_repair_check_ms * 1000,
                                 .interval_us = c->auto_repair_interval_ms * 1000,
                                 .pause_factor = repair_pause_factor(c->auto_repair_share),
                                 .full_interval_us = c->auto_repair_full_ms * 1000};
}

/* Of two rates, where 0 is no limit. */
static uint64_t lower_limit(int64_t a, int64_t b)
{
    return (uint64_t)(!a || (b && b < a) ? b : a);
}

/* Passes the denylist's settings to the coordinator. */
static void configure_denylist(node *n)
{
    const config *c = n->config;
    const denylist_options o = {
        .enabled = c->partition_denylist_enabled,
        .denies = {[DENIED_READ] = c->denylist_reads_enabled,
                   [DENIED_RANGE_READ] = c->denylist_range_reads_enabled,
                   [DENIED_WRITE] = c->denylist_writes_enabled},
        .refresh_us = c->denylist_refresh_ms * 1000,
        .retry_us = c->denylist_initial_load_retry_ms * 1000,
        .max_keys_per_table = (uint32_t)c->denylist_max_keys_per_table,
        .max_keys_total = (uint32_t)c->denylist_max_keys_total,
        .cl = (consistency)c->denylist_level,
    };
    denylist_set_options(n->coordinator, &o);
}

static int co_fn open_coordinator(node *n, err_info *err)
{
    const config *c = n->config;
    hints_options hints = hints_configured(c);
    auto_repair_options repair = repair_configured(c);
    const schema_rescue rescue = schema_rescue_of(n, heals_corruption(c));
    int64_t threshold = c->tombstone_failure_threshold, warn = c->tombstone_warn_threshold;
    coordinator_options o = {
        .storage = n->storage,
        .info = &n->info,
        .ring = n->ring,
        .read_timeout_us = c->read_request_timeout_ms * 1000,
        .range_timeout_us = c->range_request_timeout_ms * 1000,
        .write_timeout_us = c->write_request_timeout_ms * 1000,
        .truncate_timeout_us = c->truncate_request_timeout_ms * 1000,
        .counter_timeout_us = c->counter_write_request_timeout_ms * 1000,
        .cas_timeout_us = c->cas_contention_timeout_ms * 1000,
        .queue_timeout_us = c->native_transport_timeout_ms * 1000,
        .counts_queue_time = c->cql_start_time == START_AT_QUEUE,
        .proximity = {.off = !c->dynamic_snitch,
                      .update_us = c->dynamic_snitch_update_interval_ms * 1000,
                      .reset_us = c->dynamic_snitch_reset_interval_ms * 1000,
                      .badness = c->dynamic_snitch_badness_threshold},
        .tombstones_max = threshold < UINT32_MAX ? (uint32_t)threshold + 1 : 0,
        .tombstones_warn = warn < UINT32_MAX ? (uint32_t)warn : 0,
        .mutation_max = (size_t)c->max_mutation_size_bytes,
        .schema_max = (size_t)c->max_schema_memory_bytes,
        .unawaited_max = n->client_memory.shared_max,
        .auto_snapshot = c->auto_snapshot,
        .auto_cleanup = c->auto_cleanup,
        .auto_heal = heals_corruption(c),
        .requires_login = node_requires_login(n),
        .auto_snapshot_ttl_ms = c->auto_snapshot_ttl_ms,
        .fail_writes_keyspace = c->fail_writes_keyspace,
        .hints = &hints,
        .repair = &repair,
        .schema_rescue = &rescue,
    };
    o.virtuals = cql_virtual_tables(&o.n_virtuals);
    coordinator *opened = NULL;
    int r = coordinator_open(n->home, &o, &opened, err);
    n->coordinator = opened;
    if (r == 0)
        r = state_system_schema(n, err);
    if (r == 0) {
        configure_denylist(n);
        coordinator_limit_streams(n->coordinator, STREAM_LIMIT_ALL,
                                  lower_limit(c->stream_throughput_outbound_bytes_per_s,
                                              c->entire_sstable_stream_bytes_per_s));
        coordinator_limit_streams(n->coordinator, STREAM_LIMIT_OTHER_DCS,
                                  lower_limit(c->inter_dc_stream_throughput_outbound_bytes_per_s,
                                              c->entire_sstable_inter_dc_stream_bytes_per_s));
        storage_name_tables(n->storage);
        coordinator_finish_drops(n->coordinator);
        note_restored_tables(n);
        r = restore_finish(n, err);
    }
    if (r == 0) {
        storage_flush_unindexed(n->storage);
        storage_start_caches(n->storage);
        open_cql(n);
    }
    return r;
}

static void log_resources(const node *n)
{
    const config *c = n->config;
    log_info(n->home->log,
             "Using %u workers, %lld MiB for memtables, %lld MiB for the block cache and %lld MiB "
             "for requests",
             n->n_workers, (long long)c->memtable_heap_space_bytes >> 20,
             (long long)c->file_cache_size_bytes >> 20,
             (long long)c->request_memory_budget_bytes >> 20);
}

static int explain_failure(const node *n, int r, err_info *err)
{
    return r == ERR_CORRUPT ? corruption_advise(n->config->data_file_directories.p[0], err) : r;
}

int co_fn node_start(node *n, err_info *err)
{
    must_be(n, NODE_MAGIC);
    log_resources(n);
    logger *log = n->home->log;
    log_info(log, "Cassandra version: %s", n->info.release_version);
    log_info(log, "Thrift API version: %s", n->info.thrift_version);
    log_info(log, "CQL supported versions: %s (default: %s)", n->info.cql_version,
             n->info.cql_version);
    int r = listeners_configure(n, err);
    if (r == 0)
        r = encryption_open(n, err);
    if (r == 0)
        r = identity_services_open(n, err);
    if (r == 0)
        r = audit_start(n->audit, err);
    if (r == 0)
        r = open_storage(n, err);
    if (r == 0 && node_is_stopping(n)) /* a stop does not wait for the commit log replay */
        r = err_set(err, ERR_CANCELLED, "This node is stopping");
    if (r == 0)
        r = open_cluster(n, err);
    if (r == 0)
        r = open_coordinator(n, err);
    if (r == 0)
        r = kept_settings_load(n, err);
    if (r < 0)
        return explain_failure(n, r, err);
    protections_record(n);
    operations_start(n->operations);
    backups_start(n->backups);
    return 0;
}

int co_fn node_join(node *n, err_info *err)
{
    logger *log = n->home->log;
    int r = join_prepare(n, err);
    if (r == 0) {
        kept_settings_inherit(n);
        r = cluster_join(n, err);
    }
    if (r == 0)
        r = restore_await_builds(n, err);
    if (r == 0)
        r = join_finish(n, err);
    if (r == 0)
        state_secure_identity(n);
    if (r == 0)
        denylist_start(n->coordinator);
    if (r == 0 && node_requires_login(n))
        cql_start_logins(n->cql, n->home);
    if (r == 0)
        membership_await_roles(cluster_membership(n));
    if (r == 0 && n->config->start_native_transport)
        r = node_listen_native(n, err);
    if (r == 0 && n->config->start_rpc)
        r = node_listen_thrift(n, err);
    if (r < 0)
        return explain_failure(n, r, err);
    if (!n->config->join_ring)
        log_info(log, "Not joining ring as requested. Use nodetool join to initiate ring joining");
    log_info(log, "Startup complete");
    cluster_retire_if_due(n);
    return 0;
}

/* ---- stop ---- */

static void end_maintenance(node *n)
{
    operations_interrupt(n->operations);
    backups_interrupt(n->backups);
    if (n->coordinator)
        streams_cancel(n->coordinator);
    if (n->storage)
        storage_end_maintenance(n->storage);
}

static void begin_stop(node *n)
{
    if (!node_is_stopping(n))
        node_enter(n, node_is_in_cluster(n) ? NODE_STOP_CLIENTS : NODE_STOPPING);
}

void co_fn node_interrupt(node *n)
{
    must_be(n, NODE_MAGIC);
    end_maintenance(n);
    if (node_is_changing(n)) {
        begin_stop(n);
        cluster_leave(n);
    }
}

typedef struct operator_work {
    node *node;
    admin *port;
} operator_work;

static void co_fn await_operator_work(void *arg)
{
    const operator_work *w = arg;
    admin_quiesce(w->port);
    backups_stop(w->node->backups);
    operations_stop(w->node->operations);
}

/* Lets management requests and cluster-wide operations end, and disconnects the clients and the
 * other nodes. Work that waits for another node may end only by that, so it is awaited last.
 * Returns whether all client connections have closed. */
static bool co_fn end_requests(node *n, admin *port, watchdog *dog)
{
    operator_work work = {n, port};
    background waiting;
    identity_services_interrupt(n);
    background_init(&waiting, n->home);
    background_spawn(&waiting, await_operator_work, &work);
    background_join_until(&waiting, env_mono_us(n->home) + OPERATOR_WORK_WAIT_US);
    begin_stop(n);
    bool ended = node_stop_listeners(n, PORTS_ALL);
    watchdog_enter(dog, STOP_CLUSTER);
    tracing_finish(n);
    cluster_leave(n);
    cluster_stop_messaging(n);
    watchdog_enter(dog, STOP_MANAGEMENT);
    background_join(&waiting);
    encryption_stop(n);
    identity_services_stop(n);
    if (n->cql)
        cql_stop_logins(n->cql, n->home);
    return ended;
}

static void co_fn close_services(node *n)
{
    n->cql = cql_free(n->cql);
    cluster_close(n);
    n->coordinator = coordinator_close(n->coordinator);
    n->storage = storage_close(n->storage);
    n->ring = ring_unref(n->ring);
}

void co_fn node_shut_down(node *n, admin **port, watchdog *dog)
{
    err_info err = {0};
    watchdog_enter(dog, STOP_CLIENTS);
    node_interrupt(n);
    bool ended = end_requests(n, *port, dog);
    watchdog_enter(dog, STOP_DRAIN);
    n->saved_statements = saved_statements_close(n->saved_statements);
    if (ended)
        founding_undo(n);
    if (n->storage && storage_drain(n->storage, &err) < 0)
        log_error(n->home->log, "%s", err.text);
    watchdog_enter(dog, STOP_LOGS);
    backups_close(n->backups);
    audit_disable(n->audit); /* last: requests that wait for its queue must not write unlogged */
    watchdog_enter(dog, STOP_CLOSE);
    if (ended)
        close_services(n);
    else /* their coroutines still use the services; the process ends with them */
        log_warn(n->home->log, "Some connections did not close in time; abandoning their requests");
    *port = admin_free(*port);
}

void co_fn node_stop(node *n)
{
    node_shut_down(n, &(admin *){NULL}, NULL);
}

/* ---- allocation ---- */

static void init_memory_budgets(node *n)
{
    size_t request_max = (size_t)n->config->max_request_memory_bytes;
    size_t shared = (size_t)n->config->request_memory_budget_bytes - request_max;
    size_t ceiling = (size_t)n->config->memory_ceiling_bytes;
    n->client_memory = (memory_budget){shared, request_max, ceiling, process_resident_bytes};
    n->replica_memory = (memory_budget){shared / 2, request_max, ceiling, process_resident_bytes};
}

node *node_new(const config *c, env *home, err_info *err)
{
    node *n = xzalloc(sizeof *n);
    ring_time_reset(home);
    n->magic = NODE_MAGIC;
    n->config = c;
    n->home = home;
    n->n_workers = home->workers;
    init_memory_budgets(n);
    background_init(&n->cluster_tasks, home);
    n->lifecycle = lifecycle_new();
    n->encryption = encryption_new();
    n->tracing = tracing_new(n);
    n->audit = audit_new(c, home);
    n->slow_queries = slow_queries_new(n, c->slow_query_log_timeout_ms);
    n->statement_stats = statement_stats_new(n);
    n->admission = admission_new(c, n->n_workers);
    if (c->native_transport_rate_limiting_enabled)
        n->request_rate.per_second = c->native_transport_max_requests_per_second;
    n->column_mover = column_mover_new();
    n->listeners = listeners_new();
    n->cluster = cluster_new(n);
    n->settings = settings_new(c);
    n->kept_settings = kept_settings_new();
    n->operations = operations_new(n);
    n->backups = backups_new(n);
    n->guardrail_sets = guardrails_new(n);
    n->workers = xzalloc_apart(n->n_workers * sizeof *n->workers);
    for (unsigned i = 0; i < n->n_workers; i++) {
        worker *w = &n->workers[i];
        w->node = n;
        w->env = home->peers[i];
        w->memory_share = n->client_memory.shared_max / n->n_workers;
        list_init(&w->tasks);
        list_init(&w->idle_tasks);
        co_event_init(&w->has_room);
        co_mutex_init(&w->next_burst);
        co_mutex_init(&w->next_start);
        list_init(&w->listeners);
        list_init(&w->connections);
    }
    n->info = (node_info){
        .cluster_name = c->cluster_name,
        .snitch_class = xprintf("org.apache.cassandra.locator.%s", c->endpoint_snitch),
        .release_version = c->release_version,
        .cql_version = ILION_CQL_VERSION,
        .thrift_version = ILION_THRIFT_VERSION,
        .native_version = ILION_NATIVE_VERSION,
        .started_us = env_now_us(home),
    };
    if (!partitioner_from_name(c->partitioner, &n->info.partitioner)) {
        err_set(err, ERR_CONFIG, "partitioner %s is unknown", c->partitioner);
        return node_free(n);
    }
    n->fixed = schema_system(n->info.partitioner);
    return n;
}

node *node_free(node *n)
{
    if (!n)
        return NULL;
    for (unsigned i = 0; i < n->n_workers; i++) {
        tasks_done(&n->workers[i]);
        native_replies_done(&n->workers[i]);
        buf_done(&n->workers[i].scratch);
        for (unsigned k = 0; k < RECENT_STATEMENTS; k++)
            statement_unref(n->workers[i].recent[k].statement);
    }
    guardrails_free(n->guardrail_sets);
    backups_free(n->backups);
    operations_free(n->operations);
    kept_settings_free(n->kept_settings);
    settings_free(n->settings);
    cluster_free(n->cluster);
    listeners_free(n->listeners);
    column_mover_free(n->column_mover);
    identity_services_free(n->identity_services);
    admission_free(n->admission);
    statement_stats_free(n->statement_stats);
    slow_queries_free(n->slow_queries);
    audit_free(n->audit);
    tracing_free(n->tracing);
    encryption_free(n->encryption);
    lifecycle_free(n->lifecycle);
    schema_unref(n->fixed);
    free((char *)n->info.snitch_class);
    free(n->workers);
    free(n);
    return NULL;
}
