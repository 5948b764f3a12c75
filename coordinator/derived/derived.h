/* derived.h: derived tables, whose rows are computed from those of a base table: secondary indexes
 * (index/) and materialized views (view/).
 *
 * The replica updates them with every write (hooks.h). One builder (builder.h) adds the rows that
 * did not arrive as writes. These functions notify it of schema changes.
 *
 * Thread: worker 0.
 */
#pragma once
#include "coordinator/internal.h"

/* Before a schema is published: queues the builds of new indexes and views, so that none is used
 * before it is complete. old: NULL at startup. */
void co_fn derived_before_publish(coordinator *c, const schema *old, const schema *new);
/* Afterwards: starts those builds, and removes what was dropped. */
void co_fn derived_after_publish(coordinator *c, const schema *old, const schema *new);
