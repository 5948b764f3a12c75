/* scan.h: walks memtables and SSTables as one sorted run of entries, either way.
 *
 * Entries of the same key are merged (entry.h). The current key and value stay valid until the
 * scan moves.
 *
 * An SSTable is opened only when the merge reaches the first key that it can have by its
 * statistics. In one partition, those are the bounds of its clusterings, which include the bounds
 * of its range tombstones.
 *
 * Owner:   embeds; scan_done frees the iterators. Sources are borrowed from a table_version.
 * Thread:  one.
 * Errors:  ERR_CORRUPT, ERR_IO of an SSTable; ERR_EOF of a head: there is more in the files. The
 *          scan cannot go on after one.
 * Suspend: the functions marked co_fn.
 */
#pragma once
#include "storage/cache/head.h"
#include "storage/memtable/memtable.h"
#include "storage/sstable/sstable.h"

typedef struct scan_source {
    memtable_iter *mem; /* or */
    sstable *table;
    sstable_iter *it; /* or */
    const head *head;
    uint32_t head_at;
    unsigned number;   /* for the caller */
    uint8_t prelude;   /* the wanted parts of the prelude that the file may have in the partition */
    bool left_out;     /* of the partition */
    bool ruled_out;    /* by its filter; it is left out too */
    bool waits;        /* outside the heap, until a slice touches its clusterings */
    bool deferred;     /* in the heap, but not sought yet; `key` is a bound */
    bool started;      /* its first reads are under way, or not worth starting (scan_ahead.h) */
    uint64_t expected; /* entries to prefetch if it is started ahead of the merge; else 0 */
    bytes bounds[2];   /* its first possible key in each direction; null: not computed */
    bytes key;
    uint64_t key_head; /* tells most keys apart */
} scan_source;

/* Takes the range tombstones of a file that was opened after the prelude. The file's iterator
 * stands on the first of them, and may be moved. */
typedef struct scan_range_taker {
    int co_fn (*fn)(void *arg, scan_source *x);
    void *arg;
} scan_range_taker;

/* How much more the read will take from the scan, at most. UINT64_MAX: no limit. */
typedef struct scan_demand {
    uint64_t rows; /* 0: unknown, because the read skips entries */
    uint64_t bytes;
} scan_demand;
enum { SCAN_ROW_OVERHEAD_BYTES = 32 }; /* a row counts this besides its clustering and value */

/* Lets the scan ask the read for its demand, to size the read-ahead. */
typedef struct scan_reader {
    scan_demand (*demand)(const void *arg);
    const void *arg;
} scan_reader;

typedef struct scan {
    partitioner partitioner;
    arena *arena; /* of the request: the sources */
    unsigned n, heap_size, n_current;
    scan_source *sources;
    scan_source **heap;    /* least first (backward: greatest) */
    scan_source **current; /* those that stand on `key` */
    bool backward, valid;
    bool is_uncharged;       /* no account pays for its blocks (scan_init_background) */
    bool sequential;         /* SCAN_WHOLE_FILES */
    bool keeps_blocks;       /* SCAN_SMALL_RANGES */
    bool spares_caches;      /* sstable_iter_mark_scan; a read may set it before the first seek */
    bool defers_values;      /* see scan_load_value; set before the first seek */
    bool may_lack_values;    /* it has opened a file whose large values are deferred */
    value_filter *values;    /* sstable_iter_filter_values, or NULL; set before the first seek */
    unsigned weight;         /* how many reads of each SSTable it counts as; 1 at first */
    unsigned files;          /* SSTables that were asked */
    uint64_t entries, bytes; /* that it has taken from its sources */
    bytes key, value;
    bytes partition;          /* the prefix, after scan_seek_partition; else null */
    key_range rows;           /* the slice of scan_seek_rows; `from` is null before that */
    unsigned n_waiting;       /* sources whose `waits` is set */
    unsigned false_positives; /* files that lack the partition although their filter passed it */
    scan_range_taker ranges;  /* needed unless prelude_parts has SSTABLE_HAS_RANGES */
    scan_reader reader;       /* optional; set before the first seek */
    bytes end;                /* scan_expect_end */
    unsigned n_sharing;       /* files that were last opened together; at least 1 */
    bytes sought;             /* the key of the last seek */
    sstable *failed;          /* what an error came from; NULL: from no file */
    buf merged[2];
    arena room; /* for merging */
} scan;

/* What a background scan reads, which decides how it uses the caches. */
typedef enum scan_pattern {
    SCAN_RANGES,       /* key ranges; it evicts nothing from the block cache */
    SCAN_SMALL_RANGES, /* many ranges that share a few blocks, which it keeps in the cache */
    SCAN_SAMPLES,      /* like SCAN_RANGES, but it does not count as a read of the files */
    SCAN_WHOLE_FILES,  /* each file once, in order, bypassing the block cache */
} scan_pattern;

/* Opens a scan for a read. The account of the arena pays for its blocks, and may refuse them. */
void scan_init(scan *s, partitioner p, arena *a);
/* Opens a scan for compaction, repair, streaming or an index build. These cannot wait for memory,
 * so no account pays for the blocks; the number of threads for long work bounds them. */
void scan_init_background(scan *s, partitioner p, arena *a, scan_pattern pattern);
void scan_done(scan *s); /* twice is fine */
/* Before the first seek. */
void scan_add_memtable(scan *s, memtable *m);
scan_source *scan_add_sstable(scan *s, sstable *t); /* valid until the next is added */
void scan_add_head(scan *s, const head *h);
/* Forward: to the first key >= `key`. Backward: to the last key < `key`. */
int co_fn scan_seek(scan *s, bytes key, bool backward, err_info *err);
/* Seeks forward to the first entry of a partition, or past it if there is none. Until
 * scan_seek_rows, the scan is complete only for the prelude (deletions and static row), and opens
 * only the SSTables that have one of `parts` (SSTABLE_HAS_*). Sources must have been added newest
 * first; SSTables with nothing but what the partition's deletion covers take no part. The prefix
 * and the keys of seeks must outlive the scan. */
int co_fn scan_seek_partition(scan *s, bytes prefix, uint8_t parts, err_info *err);
/* Seeks to the first row of a slice of one partition (the last if `backward`), or past the slice if
 * it has none. After scan_seek_partition the scan is complete only within the slice. Forward slices
 * must ascend. */
int co_fn scan_seek_rows(scan *s, key_range rows, bool backward, err_info *err);
/* Tells a scan that prefetches (s->reader) not to read ahead beyond the key `end`; null: no end.
 * The key must outlive the scan. */
void scan_expect_end(scan *s, bytes end);
/* Lifts the scan's restriction to the partition of scan_seek_partition. The scan must seek next. */
void scan_leave_partition(scan *s);
int co_fn scan_next(scan *s, err_info *err);
/* Whether an SSTable at the current key has nothing that d leaves. */
bool scan_is_covered(const scan *s, deletion d);
/* Like scan_next, where d deletes all rows from here to the key `until`: such SSTables seek it. */
int co_fn scan_skip_covered(scan *s, deletion d, bytes until, err_info *err);

int co_fn scan_load_deferred(scan *s, err_info *err);
/* With defers_values, `value` is null at a row with large values until this call. So a scan does
 * not read those of the row at which it stops, behind its range or its limit. */
static inline int co_fn scan_load_value(scan *s, err_info *err)
{
    return s->value.p ? 0 : scan_load_deferred(s, err);
}
