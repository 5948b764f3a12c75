/* overlap.c: see overlap.h. */
#include "storage/compaction/overlap.h"

#include "storage/files/unopened.h"
#include "storage/read/read_internal.h"

static bool is_input(const sstable *x, sstable *const *inputs, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        if (inputs[i] == x)
            return true;
    return false;
}

static bytes partition_of(partitioner p, bytes key)
{
    return bytes_of(key.p, key_partition_length(p, key));
}

partition_span partitions_of(partitioner p, const sstable *x)
{
    const sstable_stats *st = sstable_get_stats(x);
    return (partition_span){partition_of(p, st->min_key), partition_of(p, st->max_key)};
}

static bool touches_any(partitioner p, const sstable *x, sstable *const *inputs, unsigned n)
{
    partition_span a = partitions_of(p, x);
    for (unsigned i = 0; i < n; i++) {
        partition_span b = partitions_of(p, inputs[i]);
        if (sstable_get_stats(x)->min_timestamp <= sstable_get_stats(inputs[i])->max_timestamp &&
            bytes_cmp(a.first, b.last) <= 0 && bytes_cmp(b.first, a.last) <= 0)
            return true;
    }
    return false;
}

bool overlap_is_unknown(const storage *s, const storage_table *t)
{
    return s->purge_holds || t->purge_holds || unopened_any(t);
}

void overlap_init(overlap *o, const storage *s, storage_table *t, sstable *const *inputs,
                  unsigned n_inputs)
{
    must(n_inputs > 0);
    *o = (overlap){.unknown = overlap_is_unknown(s, t), .version = table_version_ref(t)};
    for (unsigned i = 0; i < o->version->n_sstables; i++) {
        sstable *x = o->version->sstables[i];
        if (!is_input(x, inputs, n_inputs) && touches_any(s->o.partitioner, x, inputs, n_inputs))
            vec_push(&o->others, x);
    }
}

void overlap_done(overlap *o)
{
    table_version_unref(o->version);
    vec_done(&o->others);
}

int64_t overlap_min_timestamp(const overlap *o, bytes partition_prefix)
{
    int64_t least = INT64_MAX;
    if (o->unknown)
        return INT64_MIN;
    for (unsigned i = 0; i < o->version->n_memtables; i++) {
        memtable *m = o->version->memtables[i];
        int64_t ts = memtable_min_timestamp(m);
        if (ts < least && memtable_has_partition(m, partition_prefix))
            least = ts;
    }
    for (size_t i = 0; i < o->others.n; i++) {
        int64_t ts = sstable_get_stats(o->others.p[i])->min_timestamp;
        if (ts < least && read_may_contain(o->others.p[i], partition_prefix))
            least = ts;
    }
    return least;
}
