/* version.c: see version.h. */
#include "storage/table/version.h"

#include "base/must.h"

static int by_timestamp(const void *a, const void *b)
{
    int64_t x = sstable_get_stats(*(sstable *const *)a)->max_timestamp;
    int64_t y = sstable_get_stats(*(sstable *const *)b)->max_timestamp;
    return x > y ? -1 : x < y;
}

table_version *table_version_new(const version_parts *p)
{
    unsigned n_mems = p->n_memtables, n_ssts = p->n_sstables;
    table_version *v =
        xmalloc(sizeof *v + n_ssts * sizeof *v->spans + (n_mems + n_ssts) * sizeof(void *));
    v->refs = 1;
    v->n_memtables = n_mems;
    v->n_sstables = n_ssts;
    v->files = 0;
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
    return v;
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
    free(v);
}
