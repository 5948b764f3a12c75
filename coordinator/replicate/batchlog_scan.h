/* batchlog_scan.h: the entries of this node's batch log, page by page.
 *
 * A coordinator withdraws a batch with a deletion at the timestamp of its entry, which is also the
 * time in its id. A node that is about to write any part of the batch claims it first: it stores
 * the entry again with a later timestamp. From then on only that node removes it.
 *
 * Thread: worker 0, except batchlog_put. Suspend: functions marked co_fn.
 */
#pragma once
#include "coordinator/replicas/batchlog_entry.h"

typedef struct batchlog_scan {
    coordinator *c;
    /* Called for the entries of a page concurrently, each with a request of its own. */
    int co_fn (*visit)(struct batchlog_scan *scan, request *rq, batchlog_entry *e);
    void *arg;
    int64_t reading_us; /* spent in reading the log */
} batchlog_scan;

/* Stops after the first page with an error. */
int co_fn batchlog_scan_run(batchlog_scan *scan, err_info *err);

bool batchlog_is_claimed(const batchlog_entry *e);
int co_fn batchlog_put(coordinator *c, request *rq, const batchlog_entry *e);
int co_fn batchlog_remove(coordinator *c, request *rq, const batchlog_entry *e);
