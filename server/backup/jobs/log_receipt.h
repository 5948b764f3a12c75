/* log_receipt.h: how a node knows whether a destination has its log up to the present run.
 *
 * The receipt is a file with the name of the last uploaded segment. A destination that has this
 * object is the one that the node has written to, whatever the setting calls it. It is not a row,
 * because a row would begin another segment. Without a receipt, as after an upgrade, only an
 * unchanged backup_destination shows that no segment went elsewhere.
 *
 * Thread: worker 0, except the task_fn. Format: docs/internals/formats.md, "backup".
 */
#pragma once
#include "server/backup/catalog/shipped_log.h"

/* Returns the time since which all segments have gone to the current backup_destination, judging by
 * the text of that setting. Call it once at every start, even without continuous backup. */
int64_t co_fn log_receipt_start(node *n);
/* Writes the receipt, a local file that names the last uploaded segment. It is a task_fn whose arg
 * is the name of the segment that was just uploaded. */
int log_receipt_write(backup_task *t, void *arg);
/* Checks that the destination has the last segment that this node has uploaded, which the local
 * receipt file names. If the destination lacks segments, advances *since_ms, and adds the gap to
 * the status, both in *found and in the destination. */
int co_fn log_receipt_check(backup_task *t, host_log *found, int64_t *since_ms);
