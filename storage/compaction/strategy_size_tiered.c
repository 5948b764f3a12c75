/* Size-tiered compaction: runs of similar size make a bucket. Of the buckets with enough runs, the
 * one that is read most is merged. See strategy.h. */
#include "storage/compaction/strategy_internal.h"

#include <stdlib.h>

typedef struct bucket {
    unsigned from, n; /* in the set by size */
    double average;
} bucket;

static int by_pool_and_size(const strategy_file *a, const strategy_file *b)
{
    return a->pool != b->pool ? (a->pool < b->pool ? -1 : 1) : by_size(a, b);
}

static bool belongs(const compaction_params *p, const bucket *b, uint64_t size)
{
    double s = (double)size, least = (double)p->min_sstable_bytes;
    return (s > b->average * p->bucket_low && s < b->average * p->bucket_high) ||
           (s < least && b->average < least);
}

/* Sorts the runs; a bucket is a section of them. */
static bucket *make_buckets(const table_files *t, file_set *s, unsigned *ret_n)
{
    bucket *all = arena_array(t->a, bucket, s->n), *last = NULL;
    unsigned n = 0;
    file_set_sort(t, s, by_pool_and_size);
    for (unsigned i = 0; i < s->n; i++) {
        uint64_t size = t->at[s->at[i]].size;
        if (!last || t->at[s->at[i]].pool != t->at[s->at[i - 1]].pool ||
            !belongs(t->p, last, size)) {
            last = &all[n++];
            *last = (bucket){.from = i};
        }
        last->average = (last->average * last->n + (double)size) / (last->n + 1);
        last->n++;
    }
    *ret_n = n;
    return all;
}

/* Reads per second and byte. */
static double hotness(const table_files *t, const strategy_file *f)
{
    double age_s = t->now_s > f->created_s ? (double)(t->now_s - f->created_s) : 1;
    return (double)f->reads / age_s / (double)(f->size ? f->size : 1);
}

typedef struct heat {
    unsigned file;
    double hotness;
} heat;

static int hotter_first(const void *a, const void *b)
{
    const heat *x = a, *y = b;
    if (x->hotness != y->hotness)
        return x->hotness > y->hotness ? -1 : 1;
    return x->file < y->file ? -1 : 1;
}

/* Leaves the coldest out when there are too many; gives how hot the others are together. */
static double tiered_trim(const table_files *t, const file_set *s, const bucket *b, file_set *ret)
{
    heat *h = arena_array(t->a, heat, b->n);
    double sum = 0;
    for (unsigned i = 0; i < b->n; i++) {
        unsigned file = s->at[b->from + i];
        h[i] = (heat){file, hotness(t, &t->at[file])};
    }
    qsort(h, b->n, sizeof *h, hotter_first);
    *ret = (file_set){0, arena_array(t->a, unsigned, b->n)};
    for (unsigned i = 0; i < b->n && i < t->p->max_threshold; i++) {
        file_set_add(ret, h[i].file);
        sum += h[i].hotness;
    }
    return sum;
}

file_set size_tiered_next(const table_files *t, file_set *s)
{
    unsigned n;
    run_view v = runs_of(t, s);
    const bucket *buckets = make_buckets(&v.runs, &v.all, &n);
    file_set best = {0}, one;
    double best_hotness = 0;
    for (unsigned i = 0; i < n; i++) {
        if (buckets[i].n < t->p->min_threshold)
            continue;
        double h = tiered_trim(&v.runs, &v.all, &buckets[i], &one);
        if (best.n && h <= best_hotness) /* of equals the smaller files */
            continue;
        best = one;
        best_hotness = h;
    }
    return files_of_runs(&v, &best);
}

unsigned size_tiered_pending(const table_files *t, file_set *s)
{
    unsigned n, pending = 0, most = t->p->max_threshold;
    run_view v = runs_of(t, s);
    const bucket *buckets = make_buckets(&v.runs, &v.all, &n);
    for (unsigned i = 0; i < n; i++)
        if (buckets[i].n >= t->p->min_threshold)
            pending += (buckets[i].n + most - 1) / most;
    return pending;
}

unsigned size_tiered_waiting(const table_files *t, file_set *s)
{
    unsigned n, waiting = 0;
    run_view v = runs_of(t, s);
    const bucket *buckets = make_buckets(&v.runs, &v.all, &n);
    for (unsigned i = 0; i < n; i++)
        waiting += buckets[i].n >= t->p->min_threshold ? buckets[i].n : 0;
    return waiting;
}
