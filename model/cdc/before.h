/* before.h: selects the stored data that the pre-images and post-images of a write need.
 *
 * Owner: the arena. Thread: pure functions.
 */
#pragma once
#include "model/cdc/changes.h"

/* Returns whether the table, as CQL shows it, has one row in each partition. */
static inline bool table_is_unclustered(const table *t)
{
    return !t->n_clustering || table_is_static_compact(t);
}

/* Narrows a read of the partition to the data that change_source.before must contain. Returns false
 * if no data is needed. */
bool before_select(const change_source *from, arena *a, read_command *cmd);
/* Returns whether the write has at most one row besides the static row, so that the client cannot
 * split it by rows. */
bool before_is_one_row(const change_source *from);
