/* sample.h: a node's figures over a period, and the series that are computed from them.
 *
 * Every member of a sample is a sum, so samples of adjacent periods add up without loss. A gauge is
 * summed once for each reading and divided by the number of readings.
 *
 * Pure. Format: docs/internals/formats.md, "dashboard history".
 */
#pragma once
#include <jansson.h>

#include "server/inspect/metrics/figures.h"

/* The order is that of the format; new values go at the end. */
typedef enum sample_value {
    SAMPLE_READINGS,
    SAMPLE_MS,
    SAMPLE_READS,
    SAMPLE_WRITES,
    SAMPLE_ERRORS,
    SAMPLE_NODES_UP,
    SAMPLE_NODES_DOWN,
    SAMPLE_LOAD_BYTES,
    SAMPLE_DISK_USED_BYTES,
    SAMPLE_DISK_TOTAL_BYTES,
    SAMPLE_DISK_BUSY_MS,
    SAMPLE_DISK_MS, /* 0: the disk reports no busy time */
    SAMPLE_CPU_BUSY_MS,
    SAMPLE_CPU_MS,
    SAMPLE_LOAD_AVERAGE_MILLI,
    /* The samples of release 0.6.0 end here. The later values have their own divisors, which are 0
     * in those samples, so the series show gaps for periods recorded by 0.6.0. */
    SAMPLE_DETAIL_READINGS,
    SAMPLE_DETAIL_MS,
    SAMPLE_RESIDENT_BYTES,
    SAMPLE_MEMTABLE_BYTES,
    SAMPLE_REQUEST_MEMORY_BYTES,
    SAMPLE_CACHE_BYTES,
    SAMPLE_KEY_CACHE_REQUESTS,
    SAMPLE_KEY_CACHE_HITS,
    SAMPLE_ROW_CACHE_REQUESTS,
    SAMPLE_ROW_CACHE_HITS,
    SAMPLE_PENDING_COMPACTIONS,
    SAMPLE_COMPACTED_BYTES,
    SAMPLE_PENDING_FLUSHES,
    SAMPLE_HINT_BYTES,
    SAMPLE_HINTS_STORED,
    SAMPLE_HINTS_DELIVERED,
    SAMPLE_ACTIVE_REQUESTS,
    SAMPLE_WAITING_FOR_MEMORY,
    SAMPLE_AWAITED_REPLIES,
    SAMPLE_LOST_MESSAGES,
    SAMPLE_DEVICE_MS, /* 0: the disk is no block device */
    SAMPLE_DISK_READS,
    SAMPLE_DISK_READ_BYTES,
    SAMPLE_DISK_READ_WAIT_MS,
    SAMPLE_DISK_WRITES,
    SAMPLE_DISK_WRITTEN_BYTES,
    SAMPLE_DISK_WRITE_WAIT_MS,
    SAMPLE_NETWORK_MS, /* 0: the interface is unknown */
    SAMPLE_RECEIVED_BYTES,
    SAMPLE_SENT_BYTES,
    /* The samples of release 0.7.0 end here. The series of the later values show gaps for periods
     * recorded by 0.7.0. */
    SAMPLE_PROCESS_MS,
    SAMPLE_PROCESS_CPU_US,
    SAMPLE_BLOCK_CACHE_REQUESTS,
    SAMPLE_BLOCK_CACHE_HITS,
    SAMPLE_VALUES
} sample_value;

typedef struct sample {
    uint64_t values[SAMPLE_VALUES];
    estimated_histogram read_us, write_us;
} sample;

/* Makes the sample of the time between two readings. */
void sample_of(const node_figures *before, const node_figures *now, uint64_t ms, sample *ret);
void sample_add(sample *into, const sample *from);
void sample_encode(const sample *s, buf *out);
void sample_decode(reader *in, sample *ret); /* in->bad: malformed */

enum { POINT_RATIOS = 35, POINT_SERIES = POINT_RATIOS + 4 };

/* The samples of several nodes for one period. Starts as zeros. */
typedef struct point {
    unsigned nodes;
    struct {
        double sum;
        unsigned nodes;
    } ratios[POINT_RATIOS];
    estimated_histogram read_us, write_us;
} point;

void point_add(point *p, const sample *of_one_node);
const char *point_series_name(unsigned series);
json_t *point_series_json(const point *p, unsigned series); /* a number, or null without data */
