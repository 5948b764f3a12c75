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
    if (!nodes)
        return json_null();
    return number_json(p->ratios[series].sum / (ratios[series].over_nodes == MEAN ? nodes : 1));
}
