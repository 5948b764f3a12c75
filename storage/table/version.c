/* version.c: see version.h. */
#include "storage/table/version.h"

#include "base/must.h"

enum { SLICED_FROM = 32, SLICE_BITS_MAX = 12, SLICES_PER_FILE = 8 };

static int by_timestamp(const void *a, const void *b)
{
    int64_t x = sstable_get_stats(*(sstable *const *)a)->max_timestamp;
    int64_t y = sstable_get_stats(*(sstable *const *)b)->max_timestamp;
    return x > y ? -1 : x < y;
}

/* ---- slices ---- */

/* The length of all slices' lists together. */
static size_t count_listed(const table_version *v, unsigned bits)
{
    size_t n = 0;
    for (const key_span *s = v->spans; s < v->spans + v->n_sstables; s++)
        if (s->first <= s->last)
            n += (s->last >> (64 - bits)) - (s->first >> (64 - bits)) + 1;
    return n;
}

/* As fine as the number of files warrants, within linear memory; 0: slices would not help. */
static unsigned choose_slice_bits(const table_version *v)
{
    size_t n = v->n_sstables;
    unsigned bits = 0;
    while (bits < SLICE_BITS_MAX && 4u << bits <= n &&
           count_listed(v, bits + 1) <= SLICES_PER_FILE * n)
        bits++;
    return bits && count_listed(v, bits) >> bits <= n / 2 ? bits : 0;
}

/* Counts each file in its slices, and with `fill` also lists it there. */
static void spread_files(table_version *v, bool fill)
{
    unsigned shift = 64 - v->slice_bits;
    for (unsigned i = 0; i < v->n_sstables; i++) {
        key_span span = v->spans[i];
        for (uint64_t k = span.first >> shift; span.first <= span.last && k <= span.last >> shift;
             k++) {
            table_version *slice = &v->slices[k];
            if (fill) {
                slice->sstables[slice->n_sstables] = v->sstables[i];
                slice->spans[slice->n_sstables] = span;
            }
            slice->n_sstables++;
        }
    }
}

static void make_slices(table_version *v)
{
    size_t n = (size_t)1 << v->slice_bits, each = sizeof(key_span) + sizeof(sstable *);
    v->slices = xzalloc(n * sizeof *v->slices + count_listed(v, v->slice_bits) * each);
    spread_files(v, false);
    void *next = v->slices + n;
    for (table_version *slice = v->slices; slice < v->slices + n; slice++) {
        slice->n_memtables = v->n_memtables;
        slice->memtables = v->memtables;
        slice->spans = next;
        slice->sstables = (sstable **)(slice->spans + slice->n_sstables);
        next = slice->sstables + slice->n_sstables;
        slice->n_sstables = 0;
    }
    spread_files(v, true);
}

void table_version_number(table_version *v, uint64_t files, uint32_t epoch)
{
    v->files = files;
    v->epoch = epoch;
    for (size_t i = 0; v->slices && i < (size_t)1 << v->slice_bits; i++) {
        v->slices[i].files = files;
        v->slices[i].epoch = epoch;
    }
}

/* ---- life cycle ---- */

table_version *table_version_new(const version_parts *p)
{
    unsigned n_mems = p->n_memtables, n_ssts = p->n_sstables;
    table_version *v =
        xmalloc(sizeof *v + n_ssts * sizeof *v->spans + (n_mems + n_ssts) * sizeof(void *));
    v->refs = 1;
    v->n_memtables = n_mems;
    v->n_sstables = n_ssts;
    v->files = v->epoch = 0;
    v->spans = (key_span *)(v + 1);
    v->memtables = (memtable **)(v->spans + n_ssts);
    v->sstables = (sstable **)(v->memtables + n_mems);
    for (unsigned i = 0; i < n_mems; i++)
        v->memtables[i] = memtable_ref(p->memtables[i]);
    for (unsigned i = 0; i < n_ssts; i++)
        v->sstables[i] = sstable_ref(p->sstables[i]);
    qsort(v->sstables, n_ssts, sizeof *v->sstables, by_timestamp);
    for (unsigned i = 0; i < n_ssts; i++) {
        const sstable_stats *st = sstable_get_stats(v->sstables[i]);
        v->spans[i] = (key_span){key_head(st->min_key, 0), key_head(st->max_key, 0)};
    }
    v->bytes = sstables_size(v->sstables, n_ssts);
    v->slices = NULL;
    v->slice_bits = n_ssts < SLICED_FROM ? 0 : choose_slice_bits(v);
    if (v->slice_bits)
        make_slices(v);
    return v;
}

/* The struct is not assigned as a whole, because other threads change its reference count. */
table_version table_version_borrow(const table_version *v)
{
    return (table_version){.n_memtables = v->n_memtables,
                           .n_sstables = v->n_sstables,
                           .files = v->files,
                           .epoch = v->epoch,
                           .memtables = v->memtables,
                           .sstables = v->sstables,
                           .spans = v->spans,
                           .bytes = v->bytes};
}

void table_version_unref(table_version *v)
{
    int refs = atomic_fetch_sub_explicit(&v->refs, 1, memory_order_acq_rel);
    must(refs > 0);
    if (refs != 1)
        return;
    for (unsigned i = 0; i < v->n_memtables; i++)
        memtable_unref(v->memtables[i]);
    for (unsigned i = 0; i < v->n_sstables; i++)
        sstable_unref(v->sstables[i]);
    free(v->slices);
    free(v);
}
