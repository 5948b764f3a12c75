/* views.h: keeps materialized views up to date with their base tables.
 *
 * Each replica of a base row computes the view's changes (model/view/view_rows.h) and writes them
 * to its paired view replica (placement/pairs.h). Local changes are written atomically with the
 * base row. Remote ones go into the batch log in the same write, and are removed when the other
 * node has them, so they survive a crash of either node. The write waits for a paired replica that
 * is up, within its timeout; the view then shows it at the same consistency level.
 *
 * The old row must be read first, so writes to one partition are serialized.
 *
 * Thread: any worker. Suspend: all.
 */
#pragma once
#include "coordinator/internal.h"
#include "coordinator/placement/key_ranges.h"

/* replica_apply for a schema that has views. */
int co_fn views_write(coordinator *c, request *rq, const mutation *const *ms, size_t n);
/* For the builder: adds these rows of the base table to the view. Modifies them. Those in the
 * `unpaired` ranges go to all replicas of the view. */
int co_fn views_add_rows(coordinator *c, request *rq, const table *view, const mutations *rows,
                         key_ranges unpaired);
/* Writes this node's row of system_distributed.view_build_status, which tools wait for. `status` is
 * "STARTED", "SUCCESS", or NULL if the view was dropped. Worker 0. */
void co_fn view_status_write(coordinator *c, const table *view, const char *status);
