/* cleanup.h: deletes the rows of ranges that this node does not own, once their owners have them.
 *
 * Thread: worker 0. Errors: ERR_INVALID: the node has not joined, or ranges are moving.
 */
#pragma once
#include "coordinator/coordinator.h"

/* nodetool cleanup. It first hands over the rows that their owners may lack, and takes a snapshot
 * of those that are too old for that. Local tables are left alone. Returns ERR_UNAVAILABLE if an
 * owner is down and either may lack rows or is the only owner. */
int co_fn cleanup_table(coordinator *c, request *rq, const uuid *table);
/* The ranges that a cleanup would drop, in the request's arena. Returns their number. */
int cleanup_foreign_ranges(coordinator *c, request *rq, const uuid *table, const key_range **ret);
