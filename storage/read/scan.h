/* scan.h: walks memtables and SSTables as one sorted run of entries, either way.
 *
 * Entries of the same key are merged (entry.h). The current key and value stay valid until the
 * scan moves.
 *
 * Owner:   embeds; scan_done frees the iterators. Sources are borrowed (a table_version holds
 * them). Thread:  one. Errors:  ERR_CORRUPT, ERR_IO of an SSTable; ERR_EOF of a head: there is more
 * in the files. The scan cannot go on after one. Suspend: scan_seek and scan_next.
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
    bool left_out;
    bool deferred;   /* not sought yet; `key` is a bound */
    bytes bounds[2]; /* by the file's statistics, forward and backward; null: not made */
    bytes key;
    uint64_t key_head; /* tells most keys apart */
} scan_source;

typedef struct scan {
    partitioner partitioner;
    arena *arena; /* of the request: the sources */
    unsigned n, heap_size, n_current;
    scan_source *sources;
    scan_source **heap;    /* least first (backward: greatest) */
    scan_source **current; /* those that stand on `key` */
    bool backward, valid;
    bool sequential;         /* whole files once, past the block cache; set before the first seek */
    bool keeps_blocks;       /* sstable_iter_keep_blocks; likewise */
    unsigned weight;         /* how many reads of each SSTable it counts as; 1 at first */
    unsigned files;          /* SSTables that were asked */
    uint64_t entries, bytes; /* that it has taken from its sources */
    bytes key, value;
    bytes partition; /* the prefix, after scan_seek_partition; else null */
    bytes sought;    /* the key of the last seek */
    sstable *failed; /* what an error came from; NULL: from no file */
    buf merged[2];
    arena room; /* for merging */
} scan;

void scan_init(scan *s, partitioner p, arena *a);
void scan_done(scan *s); /* twice is fine */
/* Before the first seek. */
void scan_add_memtable(scan *s, memtable *m);
void scan_add_sstable(scan *s, sstable *t);
void scan_add_head(scan *s, const head *h);
/* Forward: to the first key >= `key`. Backward: to the last key < `key`. */
int co_fn scan_seek(scan *s, bytes key, bool backward, err_info *err);
/* Forward to the first entry of a partition or behind it. Sources must have been added newest
 * first; SSTables with nothing but what the partition's deletion covers take no part any more.
 * From then on the scan is complete only within the partition, and an SSTable is not read before
 * the scan reaches its clusterings. The prefix and the keys of seeks must outlive the scan. */
int co_fn scan_seek_partition(scan *s, bytes prefix, err_info *err);
int co_fn scan_next(scan *s, err_info *err);
