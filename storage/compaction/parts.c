#include "storage/compaction/parts.h"

#include <sys/param.h>

/* Adds the part to the last one, whose files precede its own, if both fit in so many bytes. */
static void join_or_add(part_list *l, merge_part part, uint64_t max_bytes, arena *a)
{
    merge_part *last = l->n ? &l->p[l->n - 1] : NULL;
    if (last && last->files + last->n == part.files && last->bytes + part.bytes <= max_bytes) {
        last->n += part.n;
        last->bytes += part.bytes;
    } else {
        l->p = arena_grow(a, l->p, l->n, sizeof part);
        l->p[l->n++] = part;
    }
}

/* ---- parts by overlap ---- */

static int by_first_key(const void *a, const void *b)
{
    const sstable *x = *(sstable *const *)a, *y = *(sstable *const *)b;
    int c = bytes_cmp(sstable_get_stats(x)->min_key, sstable_get_stats(y)->min_key);
    return c ? c : sstable_generation(x) < sstable_generation(y) ? -1 : 1;
}

/* The first of the sorted files, and all that are connected to it by shared partitions. */
static merge_part take_connected(sstable **files, size_t n, partitioner p)
{
    merge_part part = {files};
    bytes last = partitions_of(p, files[0]).last;
    for (; part.n < n; part.n++) {
        partition_span span = partitions_of(p, files[part.n]);
        if (part.n && bytes_cmp(span.first, last) > 0)
            break;
        last = bytes_cmp(span.last, last) > 0 ? span.last : last;
        part.bytes += sstable_size(files[part.n]);
    }
    return part;
}

static part_list find_in_key_order(sstable_list *files, const part_limits *limits, arena *a)
{
    part_list l = {0};
    if (files->n)
        qsort(files->p, files->n, sizeof *files->p, by_first_key);
    unsigned last_shard = 0;
    for (size_t i = 0; i < files->n;) {
        merge_part part = take_connected(files->p + i, files->n - i, limits->partitioner);
        partition_span span = partitions_of_all(limits->partitioner, part.files, part.n);
        bool continues = shards_locate(&limits->equal, span.first) == last_shard;
        join_or_add(&l, part, MAX(continues ? limits->small_bytes : 0, limits->tiny_bytes), a);
        last_shard = shards_locate(&limits->equal, span.last);
        i += part.n;
    }
    return l;
}

/* The share of a part that lies outside its largest file. */
static double overlap_share(const merge_part *part)
{
    uint64_t largest = 0;
    for (unsigned i = 0; i < part->n; i++)
        largest = MAX(largest, sstable_size(part->files[i]));
    return 1 - (double)largest / (double)part->bytes;
}

static int by_gain(const void *a, const void *b)
{
    const merge_part *x = a, *y = b;
    double more = overlap_share(x) - overlap_share(y);
    return more > 0 || (more == 0 && x->files < y->files) ? -1 : 1;
}

part_list parts_find(sstable_list *files, const part_limits *limits, arena *a)
{
    part_list l = find_in_key_order(files, limits, a);
    if (l.n)
        qsort(l.p, l.n, sizeof *l.p, by_gain);
    return l;
}

/* ---- bounds ---- */

/* An index that cannot be read counts as empty; the compaction reports it. */
static uint64_t co_fn bytes_before(void *arg, bytes key)
{
    const merge_part *part = arg;
    return sstables_range_bytes(part->files, part->n, BYTES_EMPTY, key);
}

shard_bounds co_fn parts_find_bounds(const merge_part *part, partitioner p, shard_rule rule,
                                     arena *a)
{
    partition_span span = partitions_of_all(p, part->files, part->n);
    shard_source from = {p, span.first, span.last, part->bytes, bytes_before, (void *)part};
    return shards_find(&from, rule, a);
}

shard_bounds co_fn parts_find_equal_bounds(const compaction_plan *plan, partitioner p,
                                           unsigned count, arena *a)
{
    partition_span span = partitions_of_all(p, plan->inputs, plan->n_inputs);
    return shards_find(&(shard_source){p, span.first, span.last}, (shard_rule){count, UINT64_MAX},
                       a);
}

/* ---- wide files ---- */

static bool crosses(const shard_bounds *b, partitioner p, const sstable *x)
{
    partition_span span = partitions_of(p, x);
    return shards_locate(b, span.first) != shards_locate(b, span.last);
}

/* Dividing writes the wide files twice. Unless space is short, that pays only for a minor share. */
static shard_bounds co_fn find_dividing_bounds(const merge_part *part, const part_limits *limits,
                                               arena *a)
{
    if (part->bytes <= limits->large_bytes || part->n == 1)
        return (shard_bounds){0};
    shard_bounds b =
        parts_find_bounds(part, limits->partitioner, (shard_rule){1, limits->large_bytes}, a);
    uint64_t wide_bytes = 0;
    for (unsigned i = 0; i < part->n; i++)
        if (crosses(&b, limits->partitioner, part->files[i]))
            wide_bytes += sstable_size(part->files[i]);
    const bool pays = (double)wide_bytes <= limits->wide_share * (double)part->bytes;
    return pays || part->bytes > limits->room_bytes ? b : (shard_bounds){0};
}

part_list co_fn parts_take_wide(sstable_list *files, const part_limits *limits, arena *a)
{
    part_list all = find_in_key_order(files, limits, a), dividing = {0};
    files->n = 0; /* the list is rebuilt behind the file that is examined */
    for (const merge_part *part = all.p; part < all.p + all.n; part++) {
        shard_bounds b = find_dividing_bounds(part, limits, a);
        sstable **wide = arena_array(a, sstable *, part->n + 1); /* apart from the next list */
        for (unsigned i = 0; i < part->n; i++) {
            sstable *x = part->files[i];
            if (crosses(&b, limits->partitioner, x)) {
                *wide = x;
                join_or_add(&dividing, (merge_part){wide++, 1, sstable_size(x), b},
                            limits->large_bytes, a);
            } else {
                files->p[files->n++] = x;
            }
        }
    }
    return dividing;
}
