/* index_scan.h: reads by a legacy, SASI or SAI index.
 *
 * An index names the rows that have a value in some memtable or SSTable, where it may be stale. A
 * replica therefore reads these rows, and returns those that match now, in token order.
 *
 * Thread: any worker. Results are in the request's arena.
 */
#pragma once
#include "coordinator/internal.h"
#include "model/index/matcher.h"

/* A read that names an index. */
typedef struct index_query {
    coordinator *c;
    request *rq;
    const read_command *cmd;
    const table *table;
    index_matcher matcher; /* of one of the command's clauses, with its alternatives */
} index_query;

typedef struct index_position {
    bytes key;        /* of the partition */
    bytes clustering; /* null: the whole partition */
} index_position;

/* Runs on a replica, and returns its rows that match now. */
struct index_plan;
int co_fn index_scan_run(struct index_plan *plan, read_result **ret);

/* Replica filtering protection (index_reconcile.c). One replica may return a row that another has
 * overwritten with a value that no longer matches. So each merged row is read again by its key, at
 * the same consistency level, and stays only if it still matches. */
int co_fn index_reconcile_by_key(const index_query *q, const read_request *from,
                                 read_result *merged);
