/* Virtual tables with a row for each table that is stored. */
#include "server/inspect/virtual_tables/virtual_tables.h"

#include <stddef.h>

#include "storage/figures.h"
#include "storage/snapshot/snapshot.h"

enum { MIB_BITS = 20 };

static void each_stored(virtual_rows *v, void (*put)(virtual_rows *v, const table *t))
{
    for (unsigned i = 0; i < v->schema->n_tables; i++) {
        const table *t = v->schema->tables[i];
        bytes key[] = {bytes_str(t->keyspace), bytes_str(t->name)};
        if (t->flags & TABLE_VIRTUAL)
            continue;
        virtual_row(v, key, NULL);
        put(v, t);
    }
}

/* Rounds up, as Cassandra does. */
static void put_mebibytes(virtual_rows *v, uint64_t n)
{
    virtual_int(v, "mebibytes", (int64_t)((n + (1u << MIB_BITS) - 1) >> MIB_BITS));
}

static void put_disk_usage(virtual_rows *v, const table *t)
{
    storage_table_stats s;
    storage_stats(node_of(v)->storage, &t->id, &s);
    put_mebibytes(v, s.total_bytes);
}

void fill_disk_usage(virtual_rows *v)
{
    each_stored(v, put_disk_usage);
}

static void put_max_partition(virtual_rows *v, const table *t)
{
    storage_table_stats s;
    storage_stats(node_of(v)->storage, &t->id, &s);
    put_mebibytes(v, s.max_partition_bytes);
}

void fill_max_partition_size(virtual_rows *v)
{
    each_stored(v, put_max_partition);
}

static void put_max_sstable_size(virtual_rows *v, const table *t)
{
    const sstable_figures *all;
    uint64_t max = 0;
    for (unsigned i = storage_list_sstables(node_of(v)->storage, &t->id, v->a, &all); i--;)
        max = all[i].bytes > max ? all[i].bytes : max;
    put_mebibytes(v, max);
}

void fill_max_sstable_size(virtual_rows *v)
{
    each_stored(v, put_max_sstable_size);
}

/* From the first to the last write time in one SSTable, in milliseconds. */
static void put_max_sstable_duration(virtual_rows *v, const table *t)
{
    const sstable_figures *all;
    int64_t max_ms = 0;
    for (unsigned i = storage_list_sstables(node_of(v)->storage, &t->id, v->a, &all); i--;) {
        int64_t ms = all[i].max_timestamp / 1000 - all[i].min_timestamp / 1000;
        max_ms = ms > max_ms ? ms : max_ms;
    }
    virtual_int(v, "max_sstable_duration", max_ms);
}

void fill_max_sstable_duration(virtual_rows *v)
{
    each_stored(v, put_max_sstable_duration);
}

/* ---- snapshots ---- */

/* Dropped tables of the same name may have snapshots with the same tag. These share a row. */
static void co_fn list_snapshots(void *arg)
{
    virtual_rows *v = arg;
    snapshot_info *all;
    size_t n;
    snapshot_list(node_of(v)->storage, v->a, &all, &n);
    for (snapshot_info *s = all; s < all + n; s++) {
        if (s + 1 < all + n && !strcmp(s->tag, s[1].tag) && !strcmp(s->keyspace, s[1].keyspace) &&
            !strcmp(s->table, s[1].table)) {
            s[1].bytes += s->bytes;
            s[1].true_bytes += s->true_bytes;
            continue;
        }
        virtual_row_text(v, s->tag, s->keyspace, s->table);
        virtual_flag(v, "ephemeral", false);
        virtual_int(v, "size_on_disk", (int64_t)s->bytes);
        virtual_int(v, "true_size", (int64_t)s->true_bytes);
        if (s->created_ms)
            virtual_time(v, "created_at", s->created_ms);
        if (s->expires_ms)
            virtual_time(v, "expires_at", s->expires_ms);
    }
}

void co_fn fill_snapshots(virtual_rows *v)
{
    env_call(v->x->rq.env, node_of(v)->home, list_snapshots, v);
}

/* ---- latencies ---- */

static void put_latencies(virtual_rows *v, const estimated_histogram *us)
{
    uint64_t n = estimated_histogram_count(us);
    double up_s = (double)(env_now_us(v->x->rq.env) - node_of(v)->info.started_us) / 1e6 + 1;
    virtual_int(v, "count", (int64_t)n);
    virtual_double(v, "max_ms", (double)estimated_histogram_percentile(us, 1) / 1e3);
    virtual_double(v, "p50th_ms", (double)estimated_histogram_percentile(us, 0.5) / 1e3);
    virtual_double(v, "p99th_ms", (double)estimated_histogram_percentile(us, 0.99) / 1e3);
    virtual_double(v, "per_second", (double)n / up_s);
}

static void put_local(virtual_rows *v, const table *t, size_t histogram)
{
    storage_histograms h;
    storage_get_histograms(node_of(v)->storage, &t->id, &h);
    put_latencies(v, (const estimated_histogram *)((const char *)&h + histogram));
}

static void put_coordinated(virtual_rows *v, const table *t, request_kind kind)
{
    estimated_histogram us;
    coordinator_get_table_latencies(node_of(v)->coordinator, &t->id, kind, &us);
    put_latencies(v, &us);
}

static void put_per_read(virtual_rows *v, const table *t, size_t histogram)
{
    storage_histograms all;
    storage_get_histograms(node_of(v)->storage, &t->id, &all);
    const estimated_histogram *h = (const estimated_histogram *)((const char *)&all + histogram);
    virtual_int(v, "count", (int64_t)estimated_histogram_count(h));
    virtual_double(v, "max", (double)estimated_histogram_percentile(h, 1));
    virtual_double(v, "p50th", (double)estimated_histogram_percentile(h, 0.5));
    virtual_double(v, "p99th", (double)estimated_histogram_percentile(h, 0.99));
}

#define HISTOGRAM_TABLE(name, put, what)                                                           \
    static void put_##name(virtual_rows *v, const table *t)                                        \
    {                                                                                              \
        put(v, t, what);                                                                           \
    }                                                                                              \
    void fill_##name(virtual_rows *v)                                                              \
    {                                                                                              \
        each_stored(v, put_##name);                                                                \
    }
HISTOGRAM_TABLE(local_read_latency, put_local, offsetof(storage_histograms, read_us))
HISTOGRAM_TABLE(local_scan_latency, put_local, offsetof(storage_histograms, scan_us))
HISTOGRAM_TABLE(local_write_latency, put_local, offsetof(storage_histograms, write_us))
HISTOGRAM_TABLE(coordinator_read_latency, put_coordinated, REQUEST_READ)
HISTOGRAM_TABLE(coordinator_scan_latency, put_coordinated, REQUEST_SCAN)
HISTOGRAM_TABLE(coordinator_write_latency, put_coordinated, REQUEST_WRITE)
HISTOGRAM_TABLE(rows_per_read, put_per_read, offsetof(storage_histograms, read_rows))
HISTOGRAM_TABLE(tombstones_per_read, put_per_read, offsetof(storage_histograms, read_tombstones))
