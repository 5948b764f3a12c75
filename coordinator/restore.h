/* restore.h: what backups and restores need from the coordinator. */
#pragma once
#include "coordinator/coordinator.h"

/* Empties the indexes and materialized views of restored tables, and durably schedules their
 * builds. `alone` means that the node knows no other node. Worker 0, before coordinator_start. */
int co_fn coordinator_rebuild_restored(coordinator *c, bool alone, err_info *err);
/* Appends all rows of this node's schema as a schema_body (proto/internode). Worker 0. */
int co_fn coordinator_dump_schema(coordinator *c, request *rq, buf *out);
/* Whether a build of one of the table's indexes or materialized views is queued or running. */
bool coordinator_is_building(coordinator *c, const schema *s, const table *t);
