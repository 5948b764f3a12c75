/* reclaim.h: frees space on a tight disk, for all tables and strategies alike.
 *
 * One task keeps the estimates of garbage.h current. The compactor then rewrites the SSTable with
 * the largest share of garbage, which frees the most bytes for each byte written. The less slack
 * there is (flush/space.h), the smaller a share is worth it. So the garbage grows into the free
 * space as far as it safely can, and each rewrite frees as much as possible.
 *
 * Thread: worker 0.
 */
#pragma once
#include "storage/table/table.h"

/* The task ends when the storage closes. */
void reclaim_start(storage *s);

typedef struct reclaim_choice {
    storage_table *table;
    sstable *file; /* NULL: none is worth a rewrite */
} reclaim_choice;
reclaim_choice reclaim_choose(storage *s);
/* A row that is updated in part has its key in several files. Returns the size-tiered table in
 * which a merge of all files would free the largest share, or NULL if none is worth it. */
storage_table *reclaim_choose_merge(storage *s);
