/* conversion.h: removes the tables in which releases up to 0.5.0 stored their indexes.
 *
 * Storage builds the new files by itself. Until then, queries scan.
 *
 * Thread: worker 0.
 */
#pragma once
#include "coordinator/internal.h"

/* Call it before the first write to the index's table. A failure is logged, and the next start
 * tries again. */
void co_fn conversion_drop_old_index(coordinator *c, const table *t, const index_def *ix);
