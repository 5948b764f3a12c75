/* views.h: materialized views follow what is written to their tables.
 *
 * Every replica of a row writes what changes of it in a view (view/view_rows.h) to one replica of
 * the view's row (placement/pairs.h), in the same step as the row where that is this node. What is
 * for others is kept in the batch log in that step, and forgotten once they have it; so it reaches
 * them also when this node or they end in between. A write is acknowledged when the other replica
 * has answered, if it is up and does so in time: then a view shows what was written at the same
 * consistency level.
 *
 * What was there before must be known, so writes to one partition wait for each other.
 *
 * Thread: any worker. Suspend: all.
 */
#pragma once
#include "coordinator/internal.h"

/* replica_apply, where there may be a mutation of a table that has views. */
int co_fn views_write(coordinator *c, request *rq, const mutation *const *ms, size_t n);
/* Tells a view of all these rows of its table; they are changed. */
int co_fn views_add_rows(coordinator *c, request *rq, const table *view, const mutations *rows);
/* Writes this node's row of system_distributed.view_build_status, which tools wait for. status:
 * "STARTED" or "SUCCESS"; NULL: the view was dropped. Worker 0. */
void co_fn view_status_write(coordinator *c, const table *view, const char *status);
