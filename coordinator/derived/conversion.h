/* conversion.h: removes the tables in which releases up to 0.5.0 stored their indexes.
 *
 * Storage builds the new files by itself. Until then, queries use the old table where they can
 * (index/old_index.h), and otherwise scan. A restart before that deletes the old table.
 *
 * Thread: worker 0.
 */
#pragma once
#include "coordinator/internal.h"

/* Call it before the first write to the index's table. A failure is logged, and the next start
 * tries again. */
void co_fn conversion_retire_old_index(coordinator *c, const table *t, const index_def *ix,
                                       bool is_starting);
/* Starts the task that drops the old tables that still serve. */
void conversion_start(coordinator *c);
void conversion_free(coordinator *c);
