/* shards.h: where a flush or a merge ends one SSTable and begins the next.
 *
 * The SSTables that one flush or merge writes are a run, and each of them is a shard of it. The
 * boundaries come from halving the token space until each range is small enough. So the shards of
 * two runs are nested or disjoint, and the runs can be merged one small range at a time
 * (compaction/merge.h). A partition is never divided.
 *
 * Thread: shards_choose_rule, shards_new_run and disk_use_of on worker 0; the rest on any.
 */
#pragma once
#include "base/vec.h"
#include "storage/table/table.h"

/* In bytes: the SSTables of all tables, the free space (UINT64_MAX: unknown), and the memtables. */
typedef struct disk_use {
    uint64_t data, free, unflushed;
} disk_use;
disk_use disk_use_of(storage *s);

typedef struct shard_rule {
    unsigned count;     /* the token space is first divided into so many equal ranges */
    uint64_t max_bytes; /* a range with more is halved */
} shard_rule;

/* A run that is about to be written. */
typedef struct run_estimate {
    uint64_t bytes;
    disk_use disk;
    bool is_flush;
} run_estimate;
shard_rule shards_choose_rule(const storage *s, const storage_table *t, run_estimate run);
static inline bool shard_rule_divides(shard_rule rule, uint64_t bytes)
{
    return rule.count > 1 || bytes > rule.max_bytes;
}
/* The number of equal shards that UnifiedCompactionStrategy gives a run; 1 for other strategies. */
unsigned shards_count_unified(const shard_params *p, uint64_t run_bytes);
uint64_t shards_new_run(storage *s); /* an id for sstable_origin */

/* The data that is to be divided. */
typedef struct shard_source {
    partitioner partitioner;
    bytes first, last; /* storage keys */
    uint64_t bytes;
    /* An estimate for the keys below this one. Not called unless bytes > max_bytes. */
    uint64_t (*bytes_before)(void *arg, bytes key);
    void *arg;
} shard_source;

typedef struct shard_bounds {
    bytes *keys; /* ascending; each begins a shard */
    unsigned n;
} shard_bounds;
shard_bounds co_fn shards_find(const shard_source *from, shard_rule rule, arena *a);
/* The number of the shard that holds the partition. */
unsigned shards_locate(const shard_bounds *b, bytes partition_prefix);
/* For ascending partitions: drops the bounds up to this one, and returns whether there were any. */
static inline bool shards_advance(shard_bounds *b, bytes partition_prefix)
{
    unsigned before = b->n;
    for (; b->n && bytes_cmp(b->keys[0], partition_prefix) <= 0; b->n--)
        b->keys++;
    return b->n < before;
}
