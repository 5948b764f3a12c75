/* table_trends.h: the last hour of each table's figures on this node, in memory.
 *
 * A table's 17 KiB are allocated at its first read or write, and freed when it is dropped.
 *
 * Owner: the management port, whose monitor samples it. Thread: worker 0.
 */
#pragma once
#include "server/admin/request/request.h"

enum { TREND_STEP_S = 15, TREND_POINTS = 240 };

/* What happened during one step, or during several. */
typedef struct trend_point {
    uint64_t reads, writes, read_us, write_us, sstables_read, tombstones_read;
    uint32_t max_tombstones; /* of one read, rounded up to a histogram's bucket */
    uint32_t slow_queries;
    /* The sum and the maximum of each read's live rows, rounded up to a bucket. */
    uint64_t rows_read, max_rows;
} trend_point;

/* Ends the step in which time_s lies. `all` is keyed by table id. */
void co_fn table_trends_sample(map *all, node *n, int64_t time_s);
void table_trends_done(map *all);

/* Returns the table's figures for the last five minutes, up to this moment. */
trend_point table_trends_recent(const map *all, node *n, const uuid *table);
/* The answer of GET tablehistory. */
json_t *table_trends_json(const map *all, node *n, const uuid *table);
