/* derived.h: data that is computed from the rows of a base table: secondary indexes (index/) and
 * materialized views (view/).
 *
 * Storage maintains the indexes. The replica updates the views with every write (hooks.h), and one
 * builder (builder.h) adds the rows that did not arrive as writes. These functions notify it of
 * schema changes.
 *
 * Thread: worker 0.
 */
#pragma once
#include "coordinator/internal.h"

/* Before a schema is published: queues the builds of new views, so that none is used before it is
 * complete, and removes the index tables of earlier releases. `old` is NULL at startup. */
void co_fn derived_before_publish(coordinator *c, const schema *old, const schema *new);
/* After the schema is published: starts those builds, and removes what was dropped. */
void co_fn derived_after_publish(coordinator *c, const schema *old, const schema *new);
