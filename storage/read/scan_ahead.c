/* scan_ahead.c: see scan_ahead.h. */
#include "storage/read/scan_ahead.h"

#include <sys/param.h>

#include "storage/sstable/sstable_filter.h"

static uint64_t entry_bytes(const sstable_stats *st)
{
    return st->data_bytes / MAX(st->entries, 1) + 1;
}

/* Estimates how many entries of the SSTable supply the rows or the bytes that the read still wants
 * (d). */
static uint64_t entries_for(scan_demand d, const scan_source *x)
{
    if (d.bytes == UINT64_MAX)
        return d.rows;
    return MIN(d.rows, d.bytes / entry_bytes(sstable_get_stats(x->table)));
}

/* ---- the files that the merge is sure to open ---- */

static uint64_t subtract_supply(uint64_t demand, uint64_t by)
{
    return demand == UINT64_MAX ? demand : demand - MIN(demand, by);
}

/* Estimates the most rows and bytes that a source can have of one partition. Only a file with
 * statistics has a bound. */
static scan_demand supply_of(const scan_source *x)
{
    const sstable_stats *st = x->table ? sstable_get_stats(x->table) : NULL;
    if (!st || !st->max_partition_bytes)
        return (scan_demand){UINT64_MAX, UINT64_MAX};
    double share = (double)st->max_partition_bytes / (double)MAX(st->data_bytes, 1);
    uint64_t rows = (uint64_t)((double)st->entries * MIN(share, 1)) + 1;
    return (scan_demand){rows, st->max_partition_bytes + rows * SCAN_ROW_OVERHEAD_BYTES};
}

scan_forecast scan_forecast_begin(const scan *s, const scan_source *first)
{
    return (scan_forecast){s->reader.demand(s->reader.arg), first->key};
}

bool scan_forecast_reaches(scan_forecast *f, const scan *s, scan_source *x)
{
    bool is_first = x->deferred && bytes_eq(x->key, f->first_key);
    if (!is_first && (!s->partition.p || !f->left.rows || !f->left.bytes))
        return false;
    f->n_first += is_first;
    x->expected = is_first || !x->table ? 0 : MAX(entries_for(f->left, x), 1);
    scan_demand most = supply_of(x);
    f->left = (scan_demand){subtract_supply(f->left.rows, most.rows),
                            subtract_supply(f->left.bytes, most.bytes)};
    return true;
}

/* ---- the read-ahead of a file ---- */

static bool is_in_prelude(const scan *s)
{
    return s->partition.p && !s->rows.from.p;
}

/* Whether the read may skip large values. A read-ahead by average entry size would fetch them. */
static bool skips_values(const scan *s, const scan_source *x)
{
    return s->values && sstable_format(x->table) == SSTABLE_FORMAT_4;
}

/* Returns how far a file should read ahead. Files that were opened together share the demand. */
static sstable_slice slice_of(const scan *s, const scan_source *x)
{
    if (is_in_prelude(s))
        return (sstable_slice){0};
    bytes end = s->backward ? s->rows.from : s->partition.p ? s->rows.to : s->end;
    if (skips_values(s, x))
        return (sstable_slice){end};
    return (sstable_slice){end, entries_for(s->reader.demand(s->reader.arg), x) / s->n_sharing};
}

void scan_advise_file(const scan *s, scan_source *x)
{
    sstable_slice slice = slice_of(s, x);
    sstable_iter_expect(x->it, &slice);
}

/* ---- starting ---- */

static bytes first_key_of(const scan *s, const scan_source *x)
{
    return is_in_prelude(s) || s->backward ? s->sought : x->key;
}

/* Whether the file's range tombstones must be read first, and may lie in another block. */
static bool needs_two_blocks(const scan *s, const scan_source *x)
{
    return s->partition.p && !is_in_prelude(s) && (s->backward || x->key.p == s->sought.p) &&
           sstable_get_stats(x->table)->parts & SSTABLE_HAS_RANGES;
}

/* Prefetches the index pages of the first key and of the partition's start. The latter has the
 * filter, unless that is in memory and can rule the file out at once. */
static void co_fn start_pages(const scan *s, const scan_source *x)
{
    if (s->partition.p && sstable_filter_memory_bytes(x->table) &&
        !sstable_may_contain(x->table, s->partition))
        return;
    sstable_start_page(x->table, first_key_of(s, x));
    if (s->partition.p && !is_in_prelude(s))
        sstable_start_page(x->table, s->partition);
}

static void co_fn start_blocks(const scan *s, const scan_source *x)
{
    if (s->partition.p && !sstable_may_contain(x->table, s->partition))
        return;
    if (needs_two_blocks(s, x))
        sstable_start_blocks(x->table, s->partition, false, NULL);
    sstable_slice slice = slice_of(s, x);
    if (x->expected && !skips_values(s, x))
        slice.entries = x->expected;
    slice.is_scan = s->spares_caches;
    sstable_start_blocks(x->table, first_key_of(s, x), s->backward, &slice);
}

void co_fn scan_start_files(scan *s, scan_source **sources, unsigned n_sources)
{
    unsigned n = 0;
    for (unsigned i = 0; i < n_sources; i++) {
        scan_source *x = sources[i];
        if (x->table && !x->it && !x->started)
            sources[n++] = x;
        x->started = true;
    }
    if (n == 1 && !needs_two_blocks(s, sources[0]))
        return;
    for (unsigned i = 0; i < n; i++)
        sstable_start_summary(sources[i]->table);
    for (unsigned i = 0; i < n; i++)
        start_pages(s, sources[i]);
    for (unsigned i = 0; i < n; i++)
        start_blocks(s, sources[i]);
}
