/* metrics.c: counters for scrapers, in the Prometheus text format 0.0.4. */
#include <stdio.h>
#include <stdlib.h>

#include "coordinator/hints/hints.h"
#include "server/admin/internal.h"
#include "storage/maintenance/maintenance.h"
#include "storage/read/caches.h"
#include "storage/storage.h"

static void put(buf *out, const char *name, const char *type, const char *help, uint64_t value)
{
    buf_printf(out, "# HELP %s %s\n# TYPE %s %s\n%s %llu\n", name, help, name, type, name,
               (unsigned long long)value);
}

static void put_requests(buf *out, const worker_stats *sum)
{
    buf_str(out, "# HELP ilion_requests_total Requests of clients.\n"
                 "# TYPE ilion_requests_total counter\n");
    buf_printf(out, "ilion_requests_total{protocol=\"cql\"} %llu\n",
               (unsigned long long)sum->native_requests);
    buf_printf(out, "ilion_requests_total{protocol=\"thrift\"} %llu\n",
               (unsigned long long)sum->thrift_requests);
    put(out, "ilion_request_errors_total", "counter", "Requests answered with an error.",
        sum->errors);
    put(out, "ilion_requests_active", "gauge", "Requests in flight.", sum->active);
    put(out, "ilion_connections", "gauge", "Open connections of clients.", sum->connections);
}

static uint64_t memory_held(const memory_budget *b)
{
    int64_t shared = b->shared_used;
    return (shared > 0 ? (uint64_t)shared : 0) + b->reserve_used;
}

static void put_request_memory(buf *out, const node *n)
{
    const memory_budget *b = &n->client_memory;
    put(out, "ilion_request_memory_bytes", "gauge", "Memory that requests of clients hold.",
        memory_held(b));
    put(out, "ilion_request_memory_budget_bytes", "gauge", "The setting request_memory_budget.",
        b->shared_max + b->request_max);
    put(out, "ilion_request_memory_waiting", "gauge", "Requests that are waiting for memory.",
        b->waiting);
    put(out, "ilion_request_memory_waits_total", "counter",
        "Times that a request waited for memory.", b->waits);
    put(out, "ilion_request_memory_refusals_total", "counter",
        "Requests refused because they passed max_request_memory.", b->refused);
    put(out, "ilion_replica_request_memory_bytes", "gauge",
        "Memory that requests of other coordinators hold.", memory_held(&n->replica_memory));
}

static void put_storage(buf *out, node *n)
{
    storage_table_stats t;
    storage_totals x;
    storage_sum(n, &t);
    storage_get_totals(n->storage, &x);
    put(out, "ilion_storage_reads_total", "counter", "Local reads.", t.reads);
    put(out, "ilion_storage_writes_total", "counter", "Local writes.", t.writes);
    put(out, "ilion_storage_read_microseconds_total", "counter", "Time spent in local reads.",
        t.read_us);
    put(out, "ilion_storage_write_microseconds_total", "counter", "Time spent in local writes.",
        t.write_us);
    put(out, "ilion_storage_load_bytes", "gauge", "Live SSTables.", storage_load_bytes(n->storage));
    put(out, "ilion_storage_sstables", "gauge", "Number of SSTables.", t.sstables);
    put(out, "ilion_storage_memtable_bytes", "gauge", "Memtables.", x.memtable_bytes);
    put(out, "ilion_storage_commitlog_bytes", "gauge", "Commit log segments.", x.commitlog_bytes);
    put(out, "ilion_storage_flushes_total", "counter", "Memtables flushed.", x.flushes);
    put(out, "ilion_storage_pending_flushes", "gauge", "Flushes that wait.", x.pending_flushes);
    put(out, "ilion_storage_bloom_bytes", "gauge",
        "Filters of the SSTables; in memory of those that are read.", t.bloom_bytes);
    put(out, "ilion_storage_index_bytes", "gauge",
        "Indexes of the SSTables that are read, in memory.", t.index_bytes);
    put(out, "ilion_storage_bloom_false_positives_total", "counter",
        "SSTables read in vain in spite of their filter.", t.bloom_false_positives);
    put(out, "ilion_storage_corrupt_blocks", "gauge",
        "Blocks of SSTables found corrupt: reads that need them fail.", t.corrupt_blocks);
    put(out, "ilion_storage_unreadable_sstables", "gauge",
        "SSTables that cannot be opened or read.", t.unreadable_sstables);
    put(out, "ilion_storage_refusing_writes", "gauge", "1 while writes are refused (disk full).",
        x.refusing_writes);
}

static void put_cache(buf *out, node *n, cache_kind kind, const char *name)
{
    static const struct {
        const char *name, *type, *help;
    } m[] = {{"requests_total", "counter", "Reads that looked into it."},
             {"hits_total", "counter", "Reads that found what they needed."},
             {"entries", "gauge", "Partitions in it."},
             {"bytes", "gauge", "What it takes."},
             {"capacity_bytes", "gauge", "What it may take; 0: it is off."}};
    cache_figures f;
    storage_cache_figures(n->storage, kind, &f);
    const uint64_t values[] = {f.requests, f.hits, f.entries, f.bytes, f.capacity};
    for (size_t i = 0; i < sizeof m / sizeof *m; i++) {
        char full[64];
        snprintf(full, sizeof full, "ilion_%s_cache_%s", name, m[i].name);
        put(out, full, m[i].type, m[i].help, values[i]);
    }
}

static void put_compactions(buf *out, node *n, arena *a)
{
    const compaction_status *running;
    compaction_totals t;
    storage_compaction_totals(n->storage, &t);
    put(out, "ilion_compactions_total", "counter", "Compactions that ended well.", t.completed);
    put(out, "ilion_compaction_failures_total", "counter", "Compactions that failed.", t.failed);
    put(out, "ilion_compaction_read_bytes_total", "counter", "SSTables that were compacted.",
        t.bytes_in);
    put(out, "ilion_compaction_written_bytes_total", "counter", "SSTables that came of it.",
        t.bytes_out);
    put(out, "ilion_compactions_running", "gauge", "Compactions under way.",
        storage_list_compactions(n->storage, a, &running));
    put(out, "ilion_compactions_pending", "gauge", "Compactions to come, estimated.",
        storage_pending_compactions(n->storage, NULL));
    put(out, "ilion_compaction_throughput_bytes_per_second", "gauge",
        "What all together may write; 0: no limit.", storage_compaction_throughput(n->storage));
}

static void put_hints(buf *out, node *n)
{
    hints_stats h = hints_get_stats(coordinator_hints(n->coordinator));
    put(out, "ilion_hints_kept_total", "counter", "Writes kept for nodes that missed them.",
        h.kept);
    put(out, "ilion_hints_refused_total", "counter",
        "Writes not kept for nodes that missed them, for want of room.", h.refused);
    put(out, "ilion_hints_delivered_total", "counter", "Hints delivered.", h.delivered);
    put(out, "ilion_hints_owed_nodes", "gauge", "Nodes that hints are kept for.", h.owed);
}

static void put_clock_skew(buf *out, node *n)
{
    clock_skew skew = {0};
    ring *r = coordinator_ring(n->coordinator, n->home);
    clock_skew_largest(n, r, &skew);
    put(out, "ilion_clock_skew_microseconds", "gauge",
        "The largest difference between this node's clock and a live peer's.",
        (uint64_t)llabs(skew.offset_us));
    ring_unref(r);
}

static void put_process(buf *out, node *n)
{
    uint64_t resident, total;
    memory_usage(&resident, &total);
    put(out, "process_resident_memory_bytes", "gauge", "Resident memory.", resident);
    put(out, "process_start_time_seconds", "gauge", "Start, in seconds since 1970.",
        (uint64_t)n->info.started_us / 1000000);
    put(out, "ilion_native_transport_running", "gauge", "1 while CQL clients are listened for.",
        n->native_running);
    put(out, "ilion_thrift_running", "gauge", "1 while Thrift clients are listened for.",
        n->thrift_running);
    buf_printf(out,
               "# HELP ilion_build_info Versions.\n# TYPE ilion_build_info gauge\n"
               "ilion_build_info{release_version=\"%s\"} 1\n",
               n->info.release_version);
}

int co_fn admin_metrics(admin_request *q)
{
    q->text_type = "text/plain; version=0.0.4; charset=utf-8";
    node *n = q->node;
    worker_stats sum = {0};
    for (unsigned i = 0; i < n->n_workers; i++) {
        const worker_stats *s = &n->workers[i].stats;
        sum.native_requests += s->native_requests;
        sum.thrift_requests += s->thrift_requests;
        sum.errors += s->errors;
        sum.active += s->active;
        sum.connections += s->connections;
    }
    put_requests(&q->text, &sum);
    put_request_memory(&q->text, n);
    put_storage(&q->text, n);
    put_cache(&q->text, n, CACHE_KEYS, "key");
    put_cache(&q->text, n, CACHE_ROWS, "row");
    put_compactions(&q->text, n, &q->arena);
    put_hints(&q->text, n);
    put_clock_skew(&q->text, n);
    put_process(&q->text, n);
    return 0;
}
