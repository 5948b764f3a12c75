/* overwrites.h: merges all SSTables of a size-tiered table when most of its data is obsolete.
 *
 * Size tiers merge a large SSTable only with others of its size, so a table that is overwritten
 * would grow to about five times its live data. Each time that a table has grown to 2.3 times its
 * last known live size, the compactor samples what a merge of all its files would keep. It runs
 * that merge if the table would at least halve. The merge therefore frees more than it writes, and
 * a table that only gains rows never gets one. With even overwrites, that factor writes as much as
 * size tiers alone: the merge replaces those of the highest tiers.
 *
 * The merge ignores the pools of incremental repair (strategy.h). That at most doubles the work of
 * repairs, because they must also read the writes that have made the data obsolete.
 *
 * Thread:  worker 0.
 * Suspend: functions marked co_fn.
 */
#pragma once
#include "storage/compaction/compaction.h"

/* Updates the table's known live size; call it when the files have changed. The size is lowered if
 * the files have shrunk. It is reset if many tombstones have arrived, because they may be small and
 * delete much. */
void overwrites_follow(storage_table *t);
/* Whether the table has grown enough for overwrites_merge. `p` has its compaction parameters. */
bool overwrites_are_due(storage *s, storage_table *t, const compaction_params *p);
/* Whether the last sample found the table's data mostly overwritten, and the table is above the
 * size at which all its files are merged. Its compactions then hurry, because busy writers would
 * otherwise leave them too little time. */
bool overwrites_pile_up(const storage_table *t);
/* Samples the table, and merges all its files if that would halve its size. The caller holds a
 * compactor, and has not suspended since overwrites_are_due. Fails like merge_run. */
int co_fn overwrites_merge(storage *s, storage_table *t);
