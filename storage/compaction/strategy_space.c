/* The compaction that a filling disk calls for. See strategy.h. */
#include "storage/compaction/strategy_internal.h"

enum {
    DIVIDED_FROM = 32
}; /* a file with less than this part of the node's data fits the reserve */

/* A large file may wait for its next merge until it no longer fits the free space. It is divided
 * into shards while it still does. */
bool space_next(const table_files *t, const strategy_table *of, strategy_choice *ret)
{
    for (unsigned i = 0; of->node_bytes && i < t->n; i++) {
        const strategy_file *f = &t->at[i];
        if (file_is_idle(f) && f->is_divisible && f->size > 2 * of->shard_bytes &&
            f->size > of->node_bytes / DIVIDED_FROM && f->size > of->free_bytes / 3 &&
            f->size < of->free_bytes) {
            *ret = (strategy_choice){.n = 1, .files = arena_new(t->a, unsigned), .level = f->level};
            ret->files[0] = i;
            ret->max_output_bytes = t->p->strategy == STRATEGY_LEVELED ? t->p->sstable_bytes : 0;
            return true;
        }
    }
    return false;
}
