/* read_internal.h: what the parts of a read share. */
#pragma once
#include "storage/cache/places.h"
#include "storage/read/read.h"
#include "storage/read/scan.h"

typedef struct reading {
    storage *storage;
    storage_table *table;
    table_version *version;
    table_counters *counters; /* this worker's */
    const read_command *command;
    arena *arena;
    err_info *err;
    int64_t deadline; /* of the scan; NO_DEADLINE: none */
    bytes prefix;     /* of the one partition that is read; or null */
    places *places;   /* of the partition, from the key cache; NULL: ask the filters */
    const head *head; /* of the partition, from the row cache; NULL: none, or no use */
    read_result *result;
    unsigned files;          /* SSTables asked */
    unsigned steps;          /* rows and partitions passed */
    uint64_t bytes;          /* taken so far */
    uint32_t partition_live; /* live rows of this partition */
    uint32_t resumed_rows;   /* those of it on pages before */
    bool passing_covered;    /* a deletion covered all of the last row */
    bool skips_unreadable;   /* best_effort, after an I/O error: the answer may be old */
    value_filter values;     /* omits the large values that the command's `valued` does not list */
    scan scan;               /* of a read that is not of one row; scan_init */
} reading;

/* All workers write an SSTable's count of reads. So one read in 16 counts for all of them, drawn
 * out of step with any pattern of reads. */
static inline unsigned read_weight(const reading *r)
{
    return (r->counters->reads.n + r->counters->scans.n) * 0x9e3779b97f4a7c15 >> 60 ? 0 : 16;
}

/* Returns the filter by which the read's SSTable iterators skip large values that it does not need,
 * or NULL if it needs all. */
static inline value_filter *read_value_filter(reading *r)
{
    return r->values.valued ? &r->values : NULL;
}

static inline bool read_wants_static(const reading *r)
{
    return r->command->with_static || r->command->static_only;
}

bytes read_key(reading *r, bytes prefix, int part, bytes rest);
int read_take_deletion(reading *r, partition *p, bytes value);
int read_take_static(reading *r, partition *p, bytes value);
int read_take_row(reading *r, partition *p, bytes clustering, bytes value, deletion d);
/* A read holds files and memtables, so it does not wait for memory: storage_read repeats it. */
static inline int read_reserve(reading *r, size_t n)
{
    return account_try(arena_account(r->arena), n) ? 0 : ERR_NEEDS_MEMORY;
}
int read_corrupt_entry(reading *r, const char *what);
/* Counts them (model/read/tombstones.h). ERR_READ_FAILURE: there were too many. */
int read_met_tombstones(reading *r, uint32_t n);

/* Does the partition lie between the file's least and greatest? */
static inline bool read_in_span(const sstable *t, bytes prefix)
{
    const sstable_stats *st = sstable_get_stats(t);
    size_t n = st->min_key.n < prefix.n ? st->min_key.n : prefix.n;
    return memcmp(st->min_key.p, prefix.p, n) <= 0 && bytes_cmp(st->max_key, prefix) >= 0;
}

/* By keys and bloom filter. */
static inline bool co_fn read_may_contain(sstable *t, bytes prefix)
{
    return read_in_span(t, prefix) && sstable_may_contain(t, prefix);
}

/* Whether the key belongs to the partition with this prefix. */
static inline bool read_is_inside(bytes key, bytes prefix)
{
    return key.n > prefix.n && memcmp(key.p, prefix.p, prefix.n) == 0;
}

/* ---- read_partition.c ---- */
/* Reads the partition whose first entry the scan stands on (or would). */
int co_fn read_partition(reading *r, bytes key, bytes prefix);
/* Appends the partition to the result, unless it is empty. */
void read_push_partition(reading *r, const partition *p);
/* Yields now and then, as a disk read would, and fails with ERR_TIMEOUT after the deadline. Call it
 * for each row and partition. */
int co_fn read_checkpoint(reading *r);
/* Returns how many more rows and bytes the read expects to take from its scan. */
scan_demand read_demand(const void *reading);
bool read_page_is_full(reading *r);
bool read_partition_is_full(const reading *r, const partition *p);

/* ---- read_files.c ---- (of the version's SSTable i) */
/* Whether SSTable i may have data for the read, by the key cache and its statistics. Does no
 * I/O. */
bool read_file_is_candidate(const reading *r, unsigned i, bytes prefix);
/* Whether the bloom filter of SSTable i may contain the partition. Records a miss in the key
 * cache. */
bool co_fn read_file_passes_filter(const reading *r, unsigned i, bytes prefix);
bool read_file_has_range(const reading *r, unsigned i, bytes from, bytes to); /* to may be null */
/* Before all files are asked one by one. */
void read_prefetch_files(const reading *r, bytes prefix);
/* Does the partition lie between the file's least and greatest key? */
bool read_file_spans(const reading *r, unsigned i, bytes prefix);
/* Whatever is asked for of the partition. */
bool co_fn read_file_may_hold(const reading *r, unsigned i, bytes prefix);

/* ---- read_places.c ---- */
/* The caches know a partition by this. */
bytes read_cache_key(const reading *r, bytes prefix);
/* Prefetches the filters of all files, unless places will say which of them to ask. */
void read_expect_files(const reading *r);
/* Sets r->places, the record of which SSTables may have the partition, from the key cache, if that
 * is worthwhile. Returns true after a cache miss, when the new record reflects only the files' key
 * ranges. */
bool co_fn read_places(reading *r, bytes prefix);
/* Only puts them into the cache; false: they are of no use there. */
bool co_fn read_warm_places(const reading *r, bytes prefix);

/* ---- read_head.c ---- */
bool read_uses_row_cache(const reading *r);
/* What stands for the files as far as this read goes, or almost certainly does (ERR_EOF of its
 * walk: it does not). NULL: ask the files. The reading holds it. */
const head *co_fn read_head(reading *r, bytes prefix);
bool co_fn read_warm_head(reading *r, bytes prefix);

/* ---- read_row.c ---- */
bool read_is_single_row(const read_command *c);
int co_fn read_single_row(reading *r);
