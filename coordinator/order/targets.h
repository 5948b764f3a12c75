/* targets.h: the timestamps of what a mutation overwrites.
 *
 * A write that is reported as applied must be visible. So its timestamp is newer than everything
 * that it overwrites or deletes, and than every tombstone over it, whichever clock wrote those.
 *
 * Thread: any worker. Suspend: functions marked co_fn.
 */
#pragma once
#include "coordinator/internal.h"

/* Narrows a read of the whole partition to the rows that the mutation writes or deletes. */
void targets_select(read_command *cmd, const mutation *m, arena *a);
/* Whether a read has seen all that the mutation touches. cmd may be NULL. */
bool targets_are_read(const table *t, const read_command *cmd, const mutation *m);

typedef struct targets {
    const table *table;
    const mutation *mutation;
    consistency cl;
} targets;
/* Reads what the mutation touches, and raises *newest to its timestamps. */
int co_fn targets_read(coordinator *c, request *rq, const targets *q, int64_t *newest);
