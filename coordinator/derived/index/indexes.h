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
/* Returns the position of the command's clause whose index this node would read, or an error. */
int co_fn indexes_choose_clause(coordinator *c, request *rq, const read_command *cmd);
