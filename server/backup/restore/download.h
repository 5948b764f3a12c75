/* download.h: the leader's side of a restore's download.
 *
 * Thread: worker 0. Errors: in the job's task.
 */
#pragma once
#include "server/backup/restore/plan.h"

/* Has every node stage and check the files that it will load. For a dry run it downloads no
 * SSTable, and reports what it would download and what the backup lacks. */
int co_fn restore_download(restore_plan *p);
