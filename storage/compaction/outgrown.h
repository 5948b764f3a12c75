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

/* Records the generation of the table's newest SSTable, unless the node's data has outgrown its
 * memory. Only SSTables up to that generation are recompressed later. Call it when the table's
 * files have changed. */
void outgrown_follow(storage *s, storage_table *t);
/* Plans to recompress one SSTable that was written before the node's data outgrew its memory.
 * Returns false if none needs it. Call it when the table has no other compaction to do. The plan
 * holds a reference to its input, and lives in the arena. */
bool outgrown_choose(storage *s, storage_table *t, arena *a, compaction_plan *ret);
