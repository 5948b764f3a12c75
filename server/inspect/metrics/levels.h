/* levels.h: what each service level has used on this node, for the metrics and the dashboard.
 *
 * Thread: any worker.
 */
#pragma once
#include "coordinator/cluster/shares.h"
#include "server/core/node.h"

/* Fills `ret` with each service level's usage (shares_list_usage), and returns the number of
 * entries. It first refreshes the node's copy of the levels. It waits only briefly if the levels
 * cannot be read. */
unsigned co_fn node_list_levels(node *n, env *e, arena *a,
                                share_usage ret[static 1 + SHARE_LEVELS_MAX]);
