/* choice.h: the backup from which a restore starts.
 *
 * Thread: worker 0. Errors: in the job's task.
 */
#pragma once
#include "server/backup/restore/plan.h"

/* Sets the plan's manifest and the id of its order. The backup gets a pin, which keeps the
 * retention from deleting it. */
int co_fn restore_choose_backup(restore_plan *p);
/* For a restore that has nothing to resume. The pin lapses by itself if this fails. */
void co_fn restore_unpin(restore_plan *p);
