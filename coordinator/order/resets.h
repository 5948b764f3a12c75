/* resets.h: tells the readers of a CDC log that rows of its table have changed without being
 * logged.
 *
 * The record is a row of the log's partition CDC_RESETS_KEY (model/cdc/log_row.h). It enters the
 * batch log before the operation, so it is written even if this node fails meanwhile. These
 * functions do nothing for a table without CDC.
 *
 * Thread: any worker.
 */
#pragma once
#include "coordinator/replicate/batchlog.h"
#include "model/cdc/log_row.h"

typedef struct table_reset {
    uuid table;
    cdc_reset_cause cause;
    bool is_stored;
    stored_batch batch;
} table_reset;

/* Call this before a short operation. It fails with the errors of batchlog_store. After success,
 * call reset_end. */
int co_fn reset_begin(coordinator *c, request *rq, table_reset *x);
/* Call this after the operation, even if that has failed. A preceding reset_begin is optional. If
 * the record cannot be written now, the batch log writes it later. The request's error is
 * preserved. */
void co_fn reset_end(coordinator *c, const request *rq, table_reset *x);
/* Records in a table's CDC log that rows have changed without being logged. Use it while the node
 * is starting and cannot reach the replicas yet. The record goes to the local batch log, which
 * writes it later. */
void co_fn reset_note_at_start(coordinator *c, request *rq, const table_reset *reset);
