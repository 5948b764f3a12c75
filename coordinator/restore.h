/* restore.h: indexes and materialized views of tables that were restored from a backup. */
#pragma once
#include "coordinator/coordinator.h"

/* Empties them and durably schedules their builds. alone: the node knows no other node.
 * Worker 0, before coordinator_start. */
int co_fn coordinator_rebuild_restored(coordinator *c, bool alone, err_info *err);
