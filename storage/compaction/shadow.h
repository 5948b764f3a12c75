/* shadow.h: what a table's other SSTables have deleted or overwritten of the one being rewritten.
 *
 * garbage.h rewrites one file, and leaves out what is dead already, although what killed it lies in
 * another file. The others themselves stay as they are.
 *
 * Owner:  embeds; shadow_done frees. The files are borrowed.
 * Thread: a plain stack of any thread, one at a time.
 * Errors: ERR_CORRUPT, ERR_IO of a file; it cannot go on after one.
 */
#pragma once
#include "storage/format/prelude.h"
#include "storage/read/scan.h"

typedef struct shadow {
    scan scan;
    bool cells; /* also cells that others have newer, and rows that add nothing to theirs */
    bool started;
    buf merged;
    liveness marker; /* that the others have for the last row of shadow_apply */
    bool has_row;    /* they have that row too */
    partition_prelude prelude;
    arena sources, partition_room, room; /* room: of one row */
} shadow;

/* Prepares to look up what the n SSTables `others` have deleted or overwritten in a file that is
 * being rewritten. The caller may set h->cells afterwards. */
void shadow_init(shadow *h, partitioner p, scan_pattern pattern, sstable *const *others,
                 unsigned n);
void shadow_done(shadow *h);
/* Partitions ascend, and so do the rows in each. */
int shadow_begin_partition(shadow *h, bytes prefix, err_info *err);
/* Takes away from a row what others killed of it. e: the row as it is stored. *ret_changed is set
 * when there was something. */
int shadow_apply(shadow *h, sstable_entry e, row *x, bool *ret_changed, err_info *err);
