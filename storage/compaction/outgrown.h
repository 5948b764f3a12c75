/* outgrown.h: recompresses large runs that were written while the node's data fitted in memory.
 *
 * These runs use LZ4 (flush/density.h), and size tiers may not merge them again for a long time. So
 * once the data is twice the memory, an idle table rewrites them, one file at a time. It rewrites
 * only the files that it had until then, and each of them once. A restart forgets these files.
 *
 * Thread: worker 0.
 */
#pragma once
#include "storage/compaction/compaction.h"

/* Records the table's newest file, as long as the data has not outgrown the memory. Call it when
 * the table's files have changed. */
void outgrown_follow(storage *s, storage_table *t);
/* Plans the rewrite of one file, or returns false if none needs it. Call it when the table has no
 * other compaction to do. The plan holds a reference to its input, and lives in the arena. */
bool outgrown_choose(storage *s, storage_table *t, arena *a, compaction_plan *ret);
