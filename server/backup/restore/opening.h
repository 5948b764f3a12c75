/* opening.h: the tables that a restore creates are closed to clients (model/schema/restoring.h),
 * until every node has loaded their rows and built their indexes and views.
 *
 * Thread: worker 0. Errors: in the task.
 */
#pragma once
#include "server/backup/restore/order.h"

/* Returns the command that resumes this restore, for the error that clients get from a table that
 * the restore has not finished loading. */
const char *opening_command(const job *j, arena *a);
/* Lets clients use all restored tables that are still closed to them on this node, in one schema
 * change. Every node must have finished STEP_BUILD. */
int co_fn opening_run(backup_task *t, restore_order *o);
