/* repair_view.h: brings a materialized view into sync with its base table.
 *
 * Two scans of a token range find the differences. Each row of the view is looked up in the table
 * (orphans, stale values), and each row of the table in the view (missing rows).
 *
 * A view row is written only after a replica has applied the base row. So once a view row has been
 * read, some replica has its base row, unless that was lost. A correction is therefore computed
 * from all replicas of the table, read after the view. Rows with a replica that is down are
 * skipped, and nothing is corrected once the ring changes.
 *
 * Memory: one page of the scan, and the rows that are looked up concurrently.
 * Thread: worker 0. Suspend: all.
 */
#pragma once
#include "coordinator/repair/repair_compare.h"

/* p->table is the view. Adds to *sums even if it fails. Returns ERR_UNAVAILABLE if the ring
 * changes, and ERR_CANCELLED if the repair was stopped. Any other error means that a replica could
 * not read or write. */
int co_fn repair_view(coordinator *c, const repair_part *p, repair_sums *sums, err_info *err);
