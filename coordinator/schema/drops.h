/* drops.h: tables that the schema has no more go from the disk.
 *
 * The definitions go first. That the files are to follow is noted before the first of them does: a
 * node that ends in between drops the others at its next start. With auto_snapshot each is kept in
 * a snapshot; one that cannot be keeps its files, and the next start tries again.
 *
 * Thread:  worker 0.
 * Suspend: all.
 */
#pragma once
#include "base/vec.h"
#include "coordinator/internal.h"

typedef struct drops {
    coordinator *coordinator;
    vec(uuid) tables; /* kept, as far as they are to be */
} drops;

/* Before a snapshot is published: its tables and indexes that storage has dropped take writes
 * again. One that fails is logged; it refuses writes until the next change. */
void co_fn drops_revive(coordinator *c, const schema *new);

/* Of a dropped table that this node never had in its schema, but may have taken writes for. */
void co_fn drops_unknown(coordinator *c, const uuid *id);

/* While the newest schema still names them. Gives the first error. */
int co_fn drops_begin(drops *d, coordinator *c, const schema *old, const schema *new,
                      err_info *err);
int co_fn drops_end(drops *d, err_info *err); /* frees; gives the first error */
