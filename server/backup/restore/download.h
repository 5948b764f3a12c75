/* download.h: plans and runs a restore's download.
 *
 * The leader reads the parts, and gives each SSTable and each log segment to one node (fetch.h).
 * When an object turns out to be lost, it plans again without it.
 *
 * A node gets its ranges from every replica in the backup. If all these copies fit with space to
 * spare, the node loads them as they are. Otherwise space is tight: the node links the files that
 * it still has, gets the others in rounds, and after each round drops the rows that it now has
 * twice.
 *
 * Thread: worker 0. Errors: in the job's task.
 */
#pragma once
#include "server/backup/restore/plan.h"

/* Has every node stage and check the files that it will load. For a dry run it downloads no
 * SSTable, and reports what it would download and what the backup lacks.
 * ERR_CORRUPT: a range has no intact replica, and the order does not allow that.
 * ERR_NO_SPACE: the files do not fit on a node. */
int co_fn restore_download(restore_plan *p);
