/* borrowed.c: see borrowed.h. */
#include "storage/compaction/borrowed.h"

#include "storage/compaction/compactor_internal.h"
#include "storage/files/files.h"

bool borrowed_choose(storage *s, storage_table *t, arena *a, compaction_plan *ret)
{
    const table_version *v = t->version;
    for (unsigned i = 0; i < v->n_sstables; i++) {
        sstable *x = v->sstables[i];
        if (!sstable_get_stats(x)->streamed || !sstable_get_encoding(x).dictionary_bytes ||
            compaction_is_busy(x) || sstable_is_suspect(x) || sstable_size(x) > file_work_room(s))
            continue;
        const strategy_choice alone = {.files = &i, .n = 1, .level = sstable_level(x)};
        *ret = compactor_plan(v, &alone, a);
        ret->origin.run = compactor_run_of(x); /* or the strategy would merge the stream's files */
        return true;
    }
    return false;
}
