/* indexes.h: writes and reads of secondary indexes, whatever their kind (index_kind.h).
 *
 * Thread: any worker.
 */
#pragma once
#include "coordinator/derived/index/index_kind.h"

const index_kind *index_kind_of(const index_def *ix);

/* Inserts each mutation's index entries after it, so that both are written atomically. The
 * request's arena must outlive the write. Errors: ERR_TOO_LARGE. */
int indexes_add_entries(coordinator *c, const request *rq, const mutation *const **ms, size_t *n);
/* index_kind.read and index_kind.reconcile of the index that the command names. */
int co_fn indexes_read(coordinator *c, request *rq, const read_command *cmd, read_result **ret);
int co_fn indexes_reconcile(coordinator *c, request *rq, const read_request *q, read_result **ret);
