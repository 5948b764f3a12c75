/* The compactions that a filling disk calls for. See strategy.h. */
#include <math.h>

#include "storage/compaction/strategy_internal.h"

#define TIGHT_SHARE 0.2 /* of the node's data, as free space */
#define LEAST_RECLAIMED 0.02
enum {
    DIVIDED_FROM = 128
}; /* a file with less than this part of the node's data is small enough */

/* Size tiers keep up to min_threshold versions of a row. What lies outside the largest run may have
 * overwritten as much of it. The tables are merged when that could give back half as much as is
 * still free, which leaves time to do so. */
static bool reclaim_next(const table_files *t, const strategy_table *of, strategy_choice *ret)
{
    double free_share = (double)of->free_bytes / (double)of->node_bytes;
    if (t->p->strategy != STRATEGY_SIZE_TIERED || free_share >= TIGHT_SHARE)
        return false;
    file_set readable = file_set_new(t), idle = idle_files(t);
    for (unsigned i = 0; i < t->n; i++)
        if (!t->at[i].set_aside)
            file_set_add(&readable, i);
    run_view v = runs_of(t, &readable);
    if (v.all.n < 2)
        return false;
    file_set_sort(&v.runs, &v.all, by_size);
    const strategy_file *largest = &v.runs.at[v.all.at[v.all.n - 1]];
    uint64_t bytes = file_set_bytes(t, &idle);
    if (largest->busy || bytes <= of->shard_bytes ||
        (double)(bytes - largest->size) < fmax(free_share / 2, LEAST_RECLAIMED) * (double)bytes)
        return false;
    *ret = (strategy_choice){.n = idle.n, .files = idle.at};
    return true;
}

/* A file that was written whole may wait for its next merge until it no longer fits the free
 * space. It is divided into shards while it still does. */
static bool divide_next(const table_files *t, const strategy_table *of, strategy_choice *ret)
{
    for (unsigned i = 0; i < t->n; i++) {
        const strategy_file *f = &t->at[i];
        if (file_is_idle(f) && !f->run && f->size > of->shard_bytes &&
            f->size > of->node_bytes / DIVIDED_FROM && f->size > of->free_bytes / 2 &&
            f->size < of->free_bytes) {
            *ret = (strategy_choice){.n = 1, .files = arena_new(t->a, unsigned)};
            ret->files[0] = i;
            return true;
        }
    }
    return false;
}

bool space_next(const table_files *t, const strategy_table *of, strategy_choice *ret)
{
    return of->node_bytes && (divide_next(t, of, ret) || reclaim_next(t, of, ret));
}
