/* stats.h: request latencies and read repairs, as the coordinator sees them.
 *
 * Thread: the request's worker. The getters in coordinator.h run on any thread.
 */
#pragma once
#include "coordinator/internal.h"

struct request_stats *request_stats_new(const env *home);
struct request_stats *request_stats_free(struct request_stats *s, const env *home);

void latency_add(coordinator *c, const env *e, request_kind kind, int64_t us);
void latency_add_of_table(coordinator *c, const env *e, const uuid *table, request_kind kind,
                          int64_t us);
/* Counts an operation that has failed with the error `code`. */
void request_stats_count_failure(coordinator *c, const env *e, request_kind kind, int code);
void request_stats_count_repair_job(coordinator *c, const uuid *table, repair_job_event event);
void request_stats_count_read_repair(coordinator *c);
void request_stats_count_speculation(coordinator *c, const env *e, const uuid *table);
void request_stats_count_transaction(coordinator *c, const env *e, transaction_event event);
/* Returns this worker's slot for the state that speculation.c keeps for the table. The slot is NULL
 * at first, and its content is released with free() after the table is dropped. */
struct table_latency **request_stats_speculation(coordinator *c, const env *e, const uuid *table);
/* Returns the number of the table's next scans that ask all replicas for data instead of digests
 * (read/replica_read.c). The counter is 0 at first, and the pointer is valid until the caller
 * suspends. */
atomic_uint *request_stats_scans_without_digests(coordinator *c, const env *e, const uuid *table);
/* Call it on each worker after a schema change. */
void request_stats_forget_dropped(coordinator *c, const env *e);

/* These two add to the request's work. */
static inline void work_add_read(const request *rq, const read_result *r)
{
    request_work *w = rq->work;
    if (!w)
        return;
    w->rows_scanned += r->live_rows;
    w->tombstones += r->tombstones;
    w->sstables += r->sstables;
}

static inline void work_add_time(const request *rq, int64_t ns)
{
    if (rq->work)
        rq->work->ns += ns;
}

/* Counts a write that began at start_ns (env_tick_ns): for the node, its tables and the request. */
static inline void latency_add_write(coordinator *c, const request *rq, const write_request *w,
                                     int64_t start_ns)
{
    int64_t ns = env_tick_ns(rq->env) - start_ns, us = ns / 1000;
    work_add_time(rq, ns);
    latency_add(c, rq->env, REQUEST_WRITE, us);
    for (size_t i = 0; i < w->n; i++)
        latency_add_of_table(c, rq->env, &w->mutations[i]->table, REQUEST_WRITE, us);
}
