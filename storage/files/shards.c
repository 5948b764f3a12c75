#include "storage/files/shards.h"

#include <math.h>
#include <sys/param.h>

#include "storage/files/files.h"

enum {
    SHARDS_OF_DATA = 256, /* a merge of four runs then needs under 2 % of the node's data */
    SHARDS_OF_FLUSH = 6,  /* halving makes that 8; each costs a sync and a choice of codec */
    SHARDS_OF_FREE = 64,
    SHARDS_OF_FREE_WITH_GRAPHS = 8,
    LEVEL_FILES_OF_DISK = 128,
    LEVEL_FILES_IN_FLUSH = 4, /* a larger SSTable would enlarge the reserve */
    DICTIONARIES_PER_SHARD =
        4, /* shards are half full to full, and other runs need dictionaries too */
    COUNT_MAX = 1 << 16,
    TIGHT_MIN_BYTES = 256 << 10,
    ROOMY_MIN_BYTES = 8 << 20,
    WHOLE_MAX_BYTES = 64 << 20,
};
#define MAX_BYTES (UINT64_C(8) << 30)

/* ---- sizes ---- */

disk_use disk_use_of(storage *s)
{
    disk_use use = {0};
    if (env_free_space(s->env, s->o.data_dir, &use.free, NULL) < 0)
        use.free = UINT64_MAX;
    for (storage_table *t = NULL; (t = table_next(s, t));) {
        use.data += t->version->bytes;
        for (unsigned i = 0; i < t->version->n_memtables; i++)
            use.unflushed += t->version->memtables[i]->bytes;
    }
    return use;
}

/* As in Cassandra: a power of two that divides the base count while shards would be below the
 * minimum size, and the base count times a power of two once they exceed the target size. */
unsigned shards_count_unified(const shard_params *p, uint64_t run_bytes)
{
    unsigned count = 1, base = MIN(p->base_count, COUNT_MAX);
    if (!base)
        return 1;
    if (run_bytes / base < p->min_bytes) {
        while (base % (2 * count) == 0 && run_bytes / 2 / count >= p->min_bytes)
            count *= 2;
        return count;
    }
    double excess = (double)run_bytes / base / (double)p->target_bytes;
    double doublings = excess > 1 ? round(log2(excess) * (1 - p->growth)) : 0;
    return (unsigned)fmin(base * exp2(doublings), COUNT_MAX);
}

/* Returns the lowest size limit for a shard (one SSTable of a sorted run) while the disk has ample
 * space. Each densely compressed shard has a dictionary, so a node with little memory needs fewer
 * and larger shards. */
static uint64_t roomy_min_bytes(const storage *s, run_estimate run)
{
    const uint64_t count = files_max_dictionaries(s) / DICTIONARIES_PER_SHARD + 1;
    const uint64_t least = MAX(run.is_flush ? run.bytes / SHARDS_OF_FLUSH : 0, ROOMY_MIN_BYTES);
    return s->o.memory_bytes ? MAX(MIN(run.disk.data / count, MAX_BYTES), least) : least;
}

/* Chooses how the output of a flush or merge (a run) is divided into SSTables: their number and
 * their size limit. Only the large runs of the default strategy are divided ahead of need. Time
 * windows stay whole while there is space, and so do tables with indexes, whose queries visit each
 * file. Leveled compaction bounds its files by itself, unless the disk is small. */
shard_rule shards_choose_rule(const storage *s, const storage_table *t, run_estimate run)
{
    const compaction_params *p = &t->options.compaction;
    uint64_t least = MIN(MAX(run.disk.data / SHARDS_OF_DATA, TIGHT_MIN_BYTES), MAX_BYTES);
    uint64_t of_disk = run.disk.data / LEVEL_FILES_OF_DISK + run.disk.free / LEVEL_FILES_OF_DISK;
    if (p->strategy == STRATEGY_LEVELED)
        return (shard_rule){1, MAX(least, of_disk) * (run.is_flush ? LEVEL_FILES_IN_FLUSH : 1)};
    shard_rule rule = {shards_count_unified(&p->shards, run.bytes), s->o.shard_bytes};
    if (rule.max_bytes)
        return rule;
    bool is_indexed = t->has_graphs || t->indexers.n;
    rule.max_bytes =
        MAX(least, run.disk.free / (t->has_graphs ? SHARDS_OF_FREE_WITH_GRAPHS : SHARDS_OF_FREE));
    if (p->shards.base_count) /* a node's ranges may lie in few of the equal shards */
        rule.max_bytes =
            MIN(rule.max_bytes, MAX(2 * run.bytes / rule.count, p->shards.target_bytes));
    else if (p->strategy == STRATEGY_SIZE_TIERED && !is_indexed && run.bytes > WHOLE_MAX_BYTES)
        rule.max_bytes = MIN(rule.max_bytes, MAX(least, roomy_min_bytes(s, run)));
    return rule;
}

/* The top bit is left to the runs of streams (compactor_files). */
uint64_t shards_new_run(storage *s)
{
    return env_random(s->env) >> 1 | 1;
}

/* ---- boundaries ---- */

/* Positions are the 8 bytes of a key after `common`, as a number. */
typedef struct division {
    const shard_source *source;
    uint64_t max_bytes;
    bytes common;
    arena *arena;
    shard_bounds bounds;
} division;

/* Positions from `first` to `last`, and the bytes before and up to the end of them. */
typedef struct shard_cell {
    uint64_t first, last, begin_bytes, end_bytes;
} shard_cell;

static bytes key_at(const division *d, uint64_t position)
{
    return arena_join(d->arena, d->common, arena_be(d->arena, position, sizeof position));
}

static void add_bound(division *d, bytes key)
{
    d->bounds.keys = arena_grow(d->arena, d->bounds.keys, d->bounds.n, sizeof key);
    d->bounds.keys[d->bounds.n++] = key;
}

static uint64_t co_fn bytes_up_to(const division *d, const shard_cell *c, bytes key)
{
    const shard_source *s = d->source;
    uint64_t n = s->bytes > d->max_bytes ? s->bytes_before(s->arg, key) : 0;
    return MIN(MAX(n, c->begin_bytes), c->end_bytes);
}

static void co_fn halve(division *d, shard_cell c)
{
    if (c.end_bytes - c.begin_bytes <= d->max_bytes || c.first == c.last)
        return;
    uint64_t middle = c.first + (c.last - c.first) / 2 + 1;
    bytes key = key_at(d, middle);
    uint64_t before = bytes_up_to(d, &c, key);
    halve(d, (shard_cell){c.first, middle - 1, c.begin_bytes, before});
    add_bound(d, key);
    halve(d, (shard_cell){middle, c.last, before, c.end_bytes});
}

/* Where the i-th of `count` equal ranges begins. RandomPartitioner's tokens have 127 bits. */
static uint64_t equal_bound(partitioner p, unsigned i, unsigned count)
{
    __extension__ unsigned __int128 scaled = (unsigned __int128)i
                                             << (p == PARTITIONER_RANDOM ? 63 : 64);
    return (uint64_t)(scaled / count);
}

/* Keys without a token are divided after their common prefix, and by size alone. */
shard_bounds co_fn shards_find(const shard_source *from, shard_rule rule, arena *a)
{
    bool has_tokens = token_prefix_size(from->partitioner);
    size_t n_common = has_tokens ? 0 : bytes_common(from->first, from->last);
    division d = {from, rule.max_bytes, bytes_of(from->first.p, n_common), a};
    shard_cell rest = {0, UINT64_MAX, 0, from->bytes};
    uint64_t first = key_head(from->first, 0), last = key_head(from->last, 0);
    for (unsigned i = 1; has_tokens && i < rule.count && rest.first <= last; i++) {
        uint64_t next = equal_bound(from->partitioner, i, rule.count);
        if (next > first) {
            bytes key = key_at(&d, next);
            uint64_t before = next > last ? from->bytes : bytes_up_to(&d, &rest, key);
            halve(&d, (shard_cell){rest.first, next - 1, rest.begin_bytes, before});
            add_bound(&d, key);
            rest.begin_bytes = before;
        }
        rest.first = next;
    }
    halve(&d, rest);
    return d.bounds;
}

unsigned shards_locate(const shard_bounds *b, bytes partition_prefix)
{
    unsigned low = 0, high = b->n;
    while (low < high) {
        unsigned middle = (low + high) / 2;
        if (bytes_cmp(b->keys[middle], partition_prefix) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}
