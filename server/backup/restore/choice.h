/* choice.h: the backup from which a restore starts.
 *
 * Thread: worker 0. Errors: in the job's task.
 */
#pragma once
#include "server/backup/restore/plan.h"

/* Sets the plan's manifest and the id of its order. Another cluster's backup gets a pin, which
 * keeps that cluster's retention from deleting it. */
int co_fn restore_choose_backup(restore_plan *p);
/* Removes the pin, if there is one. It lapses by itself if that fails. */
void co_fn restore_unpin(restore_plan *p);
