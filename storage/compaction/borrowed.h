/* borrowed.h: rewrites the streamed SSTables that have a dictionary.
 *
 * A dictionary quotes rows. Copied blocks bring that of the sender's whole file, so it may quote
 * rows that the new file lacks, and no purge of those rows would remove it. The rewritten file has
 * a dictionary of its own. The files' statistics tell which are left, also after a restart.
 *
 * Thread: worker 0.
 */
#pragma once
#include "storage/compaction/compaction.h"

/* Plans to rewrite one such SSTable. Returns false if there is none. Call it when the table has no
 * other compaction to do. The plan holds a reference to its input, and lives in the arena. */
bool borrowed_choose(storage *s, storage_table *t, arena *a, compaction_plan *ret);
