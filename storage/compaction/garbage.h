/* garbage.h: how much of an SSTable a rewrite would drop, as others overwrite or delete it, or as
 * it has expired.
 *
 * The estimate runs the rewrite itself at a few dozen places of the file, without writing. So it
 * holds for every strategy and kind of tombstone, and is 0 for a file that was just rewritten.
 *
 * Thread:  worker 0.
 * Suspend: functions marked co_fn.
 */
#pragma once
#include "storage/compaction/compaction.h"

/* Whether the table has changed since the file's estimate, or much of the file may have expired. */
bool garbage_is_stale(const storage *s, const storage_table *t, sstable *x);
/* Sets the file's sstable_garbage. A file that cannot be read has none. */
void co_fn garbage_estimate(storage *s, storage_table *t, sstable *x);
uint64_t garbage_bytes(sstable *x); /* by the last estimate, with its index files */
/* Whether a snapshot or a backup would keep the file, so that its rewrite frees nothing. */
bool garbage_is_pinned(const storage *s, sstable *x);
/* Whether the file is pinned while space is tight. Work that is automatic, or meant to free space,
 * leaves it alone. */
bool garbage_must_wait(const storage *s, sstable *x);
int garbage_check_rewrite(const storage *s, sstable *x, err_info *err); /* ERR_NO_SPACE if so */

/* Rewrites the file alone, in its level and run, without what the other files have deleted. With
 * `cells`, also without what they have overwritten or have too. Therefore only one may run on a
 * table at a time. */
int co_fn garbage_collect(storage *s, storage_table *t, sstable *x, bool cells, err_info *err);
