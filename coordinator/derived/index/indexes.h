/* indexes.h: secondary indexes. Each node indexes its own rows, in files that storage keeps with
 * the table's SSTables: terms files (storage/index/index.h) and vector graphs
 * (storage/vector/vector.h). So a write needs nothing of this module.
 *
 * Thread: any worker, unless stated otherwise.
 */
#pragma once
#include "coordinator/internal.h"

/* Tells storage which indexes a table of the schema has. Worker 0. */
void co_fn indexes_declare(coordinator *c, const schema *s, const table *t);

/* index_scan_run and index_reconcile_by_key for the index that the command names. */
int co_fn indexes_read(coordinator *c, request *rq, const read_command *cmd, read_result **ret);
int co_fn indexes_reconcile(coordinator *c, request *rq, const read_request *q, read_result **ret);

/* How selective a clause is, judged by the first rows that this node's index names. */
typedef struct index_sample {
    bool complete; /* the clause has no further candidates */
    uint32_t n;
    /* The storage key after the last sampled row; a rarer value reaches further. Null if nothing is
     * known. */
    bytes reach;
} index_sample;
/* An index that cannot be read, or is not built, gives a sample that says nothing. The result is in
 * the request's arena. */
index_sample co_fn indexes_sample(coordinator *c, const request *rq, const read_command *cmd);
