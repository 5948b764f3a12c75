/* old_data.h: deletes what this node has in a range before it gains that range.
 *
 * Such rows are from an earlier ownership or a failed change. They have missed deletions whose
 * tombstones may be purged by now, so they must not become visible. Rows that their owners are not
 * known to have get a snapshot first. Rows stay only where they may be the last replicas of data
 * that was never streamed (ledger.h, RANGES_ORPHANED).
 *
 * Owner:  the node's cluster. Thread: worker 0.
 * Errors: those of flushes, snapshots and compactions.
 */
#pragma once
#include "server/core/node.h"

typedef struct old_data old_data;

old_data *old_data_new(node *n);
old_data *old_data_free(old_data *d); /* NULL is fine; returns NULL */

/* After the ledger has changed: looks for rows where it knows of none or cannot say, and deletes
 * the STALE ones. */
int co_fn old_data_inspect(old_data *d, err_info *err);
/* Deletes the rows of the PENDING ranges, once for each change. The ledger must be up to date.
 * Returns 1 if there were any. Writes that the change has already sent here may then be gone too.
 */
int co_fn old_data_prepare_change(old_data *d, err_info *err);
/* The same for the ranges that the node has gained without streaming, as while it was away. Call it
 * before the ledger is updated, and then fetch those ranges. */
int co_fn old_data_prepare_return(old_data *d, err_info *err);
/* ERR_INVALID: this node has the last replicas of ORPHANED rows, so it must not leave. */
int co_fn old_data_check_leaving(old_data *d, err_info *err);
bool old_data_is_busy(const old_data *d); /* NULL is fine */
/* Interrupts a deletion and waits. Call it after cluster_leave. NULL is fine. */
void co_fn old_data_stop(old_data *d);
