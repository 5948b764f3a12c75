/* counters.h: one worker's statistics of a table's reads and writes. Only that worker updates them;
 * any thread may read them. */
#pragma once
#include "base/estimated_histogram.h"
#include "base/tally.h"

/* The count and the latency of one kind of operation. */
typedef struct op_counters {
    tally n, ns;
    estimated_histogram us;
} op_counters;

typedef struct table_counters {
    op_counters reads, writes;      /* of partitions */
    op_counters scans;              /* reads of ranges */
    tally false_positives;          /* of bloom filters */
    estimated_histogram read_files; /* SSTables asked per read */
    estimated_histogram read_rows, read_tombstones;
    tally files_read, tombstones_read; /* the sums of those histograms */
    /* Rows, tombstones, terms and postings that reads have looked at, and their size. */
    tally entries_examined, bytes_examined;
} table_counters;

static inline void counters_add_latency(op_counters *c, int64_t took_ns)
{
    tally_add(&c->ns, took_ns);
    estimated_histogram_add(&c->us, (uint64_t)took_ns / 1000);
}

static inline void counters_add_examined(table_counters *c, uint64_t entries, uint64_t bytes)
{
    tally_add(&c->entries_examined, (int64_t)entries);
    tally_add(&c->bytes_examined, (int64_t)bytes);
}
