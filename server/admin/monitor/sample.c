#include "server/admin/monitor/sample.h"

#include <math.h>

#include "base/must.h"

/* ---- one node ---- */

/* A counter of the machine can go back, for example when a disk is replaced. */
static uint64_t growth(uint64_t before, uint64_t now)
{
    return now > before ? now - before : 0;
}

static void add_latencies(estimated_histogram *into, const node_figures *before,
                          const node_figures *now, unsigned kind)
{
    for (unsigned i = 0; i <= ESTIMATED_BUCKETS; i++)
        into->counts[i] +=
            growth(before->latency_us[kind].counts[i], now->latency_us[kind].counts[i]);
}

static void set_gauges(uint64_t *v, const node_figures *now)
{
    v[SAMPLE_DETAIL_READINGS] = 1;
    v[SAMPLE_RESIDENT_BYTES] = now->resident_bytes;
    v[SAMPLE_MEMTABLE_BYTES] = now->storage.memtable_bytes;
    v[SAMPLE_REQUEST_MEMORY_BYTES] = now->client_memory_bytes + now->replica_memory_bytes;
    v[SAMPLE_CACHE_BYTES] = now->file_cache_bytes + now->keys.bytes + now->rows.bytes;
    v[SAMPLE_PENDING_COMPACTIONS] = now->pending_compactions;
    v[SAMPLE_PENDING_FLUSHES] = now->storage.pending_flushes;
    v[SAMPLE_HINT_BYTES] = now->hints.stored_bytes;
    v[SAMPLE_ACTIVE_REQUESTS] = now->active_requests;
    v[SAMPLE_WAITING_FOR_MEMORY] = now->waiting_for_memory;
    v[SAMPLE_AWAITED_REPLIES] = now->messages.pending;
}

static uint64_t lost_messages(const messaging_stats *s)
{
    return s->dropped + s->replies_dropped + s->timeouts;
}

/* Sets the values that are the growth of one of the node's own counters. */
static void set_counters(uint64_t *v, const node_figures *before, const node_figures *now)
{
    v[SAMPLE_DETAIL_MS] = v[SAMPLE_PROCESS_MS] = v[SAMPLE_MS];
    v[SAMPLE_PROCESS_CPU_US] = growth(before->machine.process_cpu_us, now->machine.process_cpu_us);
    v[SAMPLE_BLOCK_CACHE_REQUESTS] = growth(before->blocks.requests, now->blocks.requests);
    v[SAMPLE_BLOCK_CACHE_HITS] = growth(before->blocks.hits, now->blocks.hits);
    v[SAMPLE_KEY_CACHE_REQUESTS] = growth(before->keys.requests, now->keys.requests);
    v[SAMPLE_KEY_CACHE_HITS] = growth(before->keys.hits, now->keys.hits);
    v[SAMPLE_ROW_CACHE_REQUESTS] = growth(before->rows.requests, now->rows.requests);
    v[SAMPLE_ROW_CACHE_HITS] = growth(before->rows.hits, now->rows.hits);
    v[SAMPLE_COMPACTED_BYTES] = growth(before->compactions.bytes_in, now->compactions.bytes_in);
    v[SAMPLE_HINTS_STORED] = growth(before->hints.kept, now->hints.kept);
    v[SAMPLE_HINTS_DELIVERED] = growth(before->hints.delivered, now->hints.delivered);
    v[SAMPLE_LOST_MESSAGES] =
        growth(lost_messages(&before->messages), lost_messages(&now->messages));
}

static void set_transfers(uint64_t *v, const disk_figures *before, const disk_figures *now)
{
    if (!before->has_busy_time || !now->has_busy_time)
        return;
    v[SAMPLE_DEVICE_MS] = v[SAMPLE_MS];
    v[SAMPLE_DISK_READS] = growth(before->reads.requests, now->reads.requests);
    v[SAMPLE_DISK_READ_BYTES] = growth(before->reads.bytes, now->reads.bytes);
    v[SAMPLE_DISK_READ_WAIT_MS] = growth(before->reads.wait_ms, now->reads.wait_ms);
    v[SAMPLE_DISK_WRITES] = growth(before->writes.requests, now->writes.requests);
    v[SAMPLE_DISK_WRITTEN_BYTES] = growth(before->writes.bytes, now->writes.bytes);
    v[SAMPLE_DISK_WRITE_WAIT_MS] = growth(before->writes.wait_ms, now->writes.wait_ms);
}

static void set_traffic(uint64_t *v, const network_figures *before, const network_figures *now)
{
    if (!before->is_known || !now->is_known)
        return;
    v[SAMPLE_NETWORK_MS] = v[SAMPLE_MS];
    v[SAMPLE_RECEIVED_BYTES] = growth(before->received_bytes, now->received_bytes);
    v[SAMPLE_SENT_BYTES] = growth(before->sent_bytes, now->sent_bytes);
}

void sample_of(const node_figures *before, const node_figures *now, uint64_t ms, sample *ret)
{
    const disk_figures *disk = &now->data_disk;
    uint64_t *v = ret->values;
    *ret = (sample){0};
    add_latencies(&ret->read_us, before, now, REQUEST_READ);
    add_latencies(&ret->read_us, before, now, REQUEST_SCAN);
    add_latencies(&ret->write_us, before, now, REQUEST_WRITE);
    add_latencies(&ret->write_us, before, now, REQUEST_CAS);
    v[SAMPLE_READINGS] = 1;
    v[SAMPLE_MS] = ms;
    v[SAMPLE_READS] = estimated_histogram_count(&ret->read_us);
    v[SAMPLE_WRITES] = estimated_histogram_count(&ret->write_us);
    for (unsigned kind = 0; kind < CLIENT_ERROR_INVALID; kind++)
        v[SAMPLE_ERRORS] += growth(before->errors[kind], now->errors[kind]);
    v[SAMPLE_NODES_UP] = now->nodes_up;
    v[SAMPLE_NODES_DOWN] = now->nodes_down;
    v[SAMPLE_LOAD_BYTES] = now->load_bytes;
    v[SAMPLE_DISK_USED_BYTES] = growth(disk->free_bytes, disk->total_bytes);
    v[SAMPLE_DISK_TOTAL_BYTES] = disk->total_bytes;
    if (disk->has_busy_time && before->data_disk.has_busy_time) {
        uint64_t busy_ms = growth(before->data_disk.busy_ms, disk->busy_ms);
        v[SAMPLE_DISK_BUSY_MS] = busy_ms < ms ? busy_ms : ms;
        v[SAMPLE_DISK_MS] = ms;
    }
    v[SAMPLE_CPU_BUSY_MS] = growth(before->machine.cpu_busy_ms, now->machine.cpu_busy_ms);
    v[SAMPLE_CPU_MS] = growth(before->machine.cpu_total_ms, now->machine.cpu_total_ms);
    v[SAMPLE_LOAD_AVERAGE_MILLI] = (uint64_t)(now->machine.load_average * 1000);
    set_gauges(v, now);
    set_counters(v, before, now);
    set_transfers(v, &before->data_disk, disk);
    set_traffic(v, &before->network, &now->network);
}

void sample_add(sample *into, const sample *from)
{
    for (unsigned i = 0; i < SAMPLE_VALUES; i++)
        into->values[i] += from->values[i];
    estimated_histogram_merge(&into->read_us, &from->read_us);
    estimated_histogram_merge(&into->write_us, &from->write_us);
}

void sample_encode(const sample *s, buf *out)
{
    buf_vint(out, SAMPLE_VALUES);
    for (unsigned i = 0; i < SAMPLE_VALUES; i++)
        buf_vint(out, s->values[i]);
    estimated_histogram_encode(&s->read_us, out);
    estimated_histogram_encode(&s->write_us, out);
}

void sample_decode(reader *in, sample *ret)
{
    memset(ret->values, 0, sizeof ret->values);
    for (uint64_t i = 0, n = rd_vint(in); i < n && !in->bad; i++) {
        uint64_t value = rd_vint(in);
        if (i < SAMPLE_VALUES)
            ret->values[i] = value;
    }
    estimated_histogram_decode(in, &ret->read_us);
    estimated_histogram_decode(in, &ret->write_us);
}

/* ---- several nodes ---- */

static const struct {
    const char *name;
    sample_value dividend, divisor;
    double factor;
    enum { SUM, MEAN } over_nodes;
} ratios[POINT_RATIOS] = {
    {"nodes_up", SAMPLE_NODES_UP, SAMPLE_READINGS, 1, MEAN},
    {"nodes_down", SAMPLE_NODES_DOWN, SAMPLE_READINGS, 1, MEAN},
    {"reads_per_s", SAMPLE_READS, SAMPLE_MS, 1000, SUM},
    {"writes_per_s", SAMPLE_WRITES, SAMPLE_MS, 1000, SUM},
    {"errors_per_s", SAMPLE_ERRORS, SAMPLE_MS, 1000, SUM},
    {"load_bytes", SAMPLE_LOAD_BYTES, SAMPLE_READINGS, 1, SUM},
    {"disk_used_bytes", SAMPLE_DISK_USED_BYTES, SAMPLE_READINGS, 1, SUM},
    {"disk_total_bytes", SAMPLE_DISK_TOTAL_BYTES, SAMPLE_READINGS, 1, SUM},
    {"disk_utilization", SAMPLE_DISK_BUSY_MS, SAMPLE_DISK_MS, 1, MEAN},
    {"cpu_utilization", SAMPLE_CPU_BUSY_MS, SAMPLE_CPU_MS, 1, MEAN},
    {"load_average", SAMPLE_LOAD_AVERAGE_MILLI, SAMPLE_READINGS, 0.001, MEAN},
    {"resident_bytes", SAMPLE_RESIDENT_BYTES, SAMPLE_DETAIL_READINGS, 1, SUM},
    {"memtable_bytes", SAMPLE_MEMTABLE_BYTES, SAMPLE_DETAIL_READINGS, 1, SUM},
    {"request_memory_bytes", SAMPLE_REQUEST_MEMORY_BYTES, SAMPLE_DETAIL_READINGS, 1, SUM},
    {"cache_bytes", SAMPLE_CACHE_BYTES, SAMPLE_DETAIL_READINGS, 1, SUM},
    {"key_cache_hit_rate", SAMPLE_KEY_CACHE_HITS, SAMPLE_KEY_CACHE_REQUESTS, 1, MEAN},
    {"row_cache_hit_rate", SAMPLE_ROW_CACHE_HITS, SAMPLE_ROW_CACHE_REQUESTS, 1, MEAN},
    {"pending_compactions", SAMPLE_PENDING_COMPACTIONS, SAMPLE_DETAIL_READINGS, 1, SUM},
    {"compacted_bytes_per_s", SAMPLE_COMPACTED_BYTES, SAMPLE_DETAIL_MS, 1000, SUM},
    {"pending_flushes", SAMPLE_PENDING_FLUSHES, SAMPLE_DETAIL_READINGS, 1, SUM},
    {"hint_bytes", SAMPLE_HINT_BYTES, SAMPLE_DETAIL_READINGS, 1, SUM},
    {"hints_stored_per_s", SAMPLE_HINTS_STORED, SAMPLE_DETAIL_MS, 1000, SUM},
    {"hints_delivered_per_s", SAMPLE_HINTS_DELIVERED, SAMPLE_DETAIL_MS, 1000, SUM},
    {"active_requests", SAMPLE_ACTIVE_REQUESTS, SAMPLE_DETAIL_READINGS, 1, SUM},
    {"requests_waiting_for_memory", SAMPLE_WAITING_FOR_MEMORY, SAMPLE_DETAIL_READINGS, 1, SUM},
    {"awaited_replies", SAMPLE_AWAITED_REPLIES, SAMPLE_DETAIL_READINGS, 1, SUM},
    {"lost_messages_per_s", SAMPLE_LOST_MESSAGES, SAMPLE_DETAIL_MS, 1000, SUM},
    {"disk_read_wait_us", SAMPLE_DISK_READ_WAIT_MS, SAMPLE_DISK_READS, 1000, MEAN},
    {"disk_write_wait_us", SAMPLE_DISK_WRITE_WAIT_MS, SAMPLE_DISK_WRITES, 1000, MEAN},
    {"disk_read_bytes_per_s", SAMPLE_DISK_READ_BYTES, SAMPLE_DEVICE_MS, 1000, SUM},
    {"disk_written_bytes_per_s", SAMPLE_DISK_WRITTEN_BYTES, SAMPLE_DEVICE_MS, 1000, SUM},
    {"network_received_bytes_per_s", SAMPLE_RECEIVED_BYTES, SAMPLE_NETWORK_MS, 1000, SUM},
    {"network_sent_bytes_per_s", SAMPLE_SENT_BYTES, SAMPLE_NETWORK_MS, 1000, SUM},
    {"process_cpu_cores", SAMPLE_PROCESS_CPU_US, SAMPLE_PROCESS_MS, 0.001, SUM},
    {"block_cache_hit_rate", SAMPLE_BLOCK_CACHE_HITS, SAMPLE_BLOCK_CACHE_REQUESTS, 1, MEAN},
};

static const struct {
    const char *name;
    bool of_writes;
    double share;
} percentiles[POINT_SERIES - POINT_RATIOS] = {
    {"read_p50_us", false, 0.5},
    {"read_p99_us", false, 0.99},
    {"write_p50_us", true, 0.5},
    {"write_p99_us", true, 0.99},
};

void point_add(point *p, const sample *s)
{
    p->nodes++;
    for (unsigned i = 0; i < POINT_RATIOS; i++) {
        double divisor = (double)s->values[ratios[i].divisor];
        if (divisor == 0)
            continue;
        p->ratios[i].sum += (double)s->values[ratios[i].dividend] * ratios[i].factor / divisor;
        p->ratios[i].nodes++;
    }
    estimated_histogram_merge(&p->read_us, &s->read_us);
    estimated_histogram_merge(&p->write_us, &s->write_us);
}

const char *point_series_name(unsigned series)
{
    return series < POINT_RATIOS ? ratios[series].name : percentiles[series - POINT_RATIOS].name;
}

/* Integers are shorter and several times as fast to print. */
static json_t *number_json(double value)
{
    bool whole = value < 1e18 && (value >= 1000 || value == floor(value));
    return whole ? json_integer(llround(value)) : json_real(value);
}

json_t *point_series_json(const point *p, unsigned series)
{
    if (series >= POINT_RATIOS) {
        unsigned i = series - POINT_RATIOS;
        uint64_t us = estimated_histogram_percentile(
            percentiles[i].of_writes ? &p->write_us : &p->read_us, percentiles[i].share);
        return us ? number_json((double)us) : json_null();
    }
    unsigned nodes = p->ratios[series].nodes;
    /* A sum is unknown if a running node lacks the figure, because that node would count as 0. */
    if (!nodes || (ratios[series].over_nodes == SUM && nodes < p->nodes))
        return json_null();
    return number_json(p->ratios[series].sum / (ratios[series].over_nodes == MEAN ? nodes : 1));
}
