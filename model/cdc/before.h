/* before.h: what the images of a write need of the stored partition.
 *
 * Owner: the arena. Thread: pure functions.
 */
#pragma once
#include "model/cdc/changes.h"

/* As CQL shows it, the table has one row in each partition. */
static inline bool table_is_unclustered(const table *t)
{
    return !t->n_clustering || table_is_static_compact(t);
}

/* Narrows a read of the partition to what change_source.before must have. False: it needs nothing.
 */
bool before_select(const change_source *from, arena *a, read_command *cmd);
/* The write has at most one row besides the static one, so the client cannot split it by rows. */
bool before_is_one_row(const change_source *from);
