/* outgrown.h: makes large runs dense that were written while the node's data fitted in its memory.
 *
 * They have LZ4 (flush/density.h), and size tiers may not merge them again for a long time. So once
 * the data is twice the memory, an idle table rewrites them, one file at a time. That concerns at
 * most the data that it had until then, and each file once. A restart forgets these files.
 *
 * Thread: worker 0.
 */
#pragma once
#include "storage/compaction/compaction.h"

/* Call it when the table's files have changed. */
void outgrown_follow(storage *s, storage_table *t);
/* Call it when the table has no other compaction to do. Returns false if no file is to be
 * rewritten. Otherwise the plan has a reference to its input, and lives in the arena. */
bool outgrown_choose(storage *s, storage_table *t, arena *a, compaction_plan *ret);
