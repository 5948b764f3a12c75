/* sstable.h: one immutable file of sorted entries (docs/internals/formats.md, "SSTable").
 *
 * Formats 2 to 4 are the paged formats: their block index is read in pages. A small summary stays
 * in memory, and so does the bloom filter if it fits (sstable_filter.h). Format 3 has denser blocks
 * (block_codec.h). Format 4 adds blocks for large values (value_blocks.h), and is used only for a
 * file that has such values. Format 1 is no longer written. It is a LevelDB table whose filter and
 * index are read whole.
 *
 * Owner:   refcounted; one marked obsolete (it is unnamed) is unlinked with the last reference.
 * Thread:  any; an iterator belongs to one thread, and the table outlives it.
 * Errors:  ERR_CORRUPT naming file and offset, ERR_IO, ERR_NO_SPACE.
 * Suspend: seeks and steps of iterators, through file_pread_co (on a plain stack they block).
 */
#pragma once
#include "base/cache/lru_cache.h"
#include "model/row/large_values.h"
#include "model/schema/options/table_params.h"
#include "runtime/env.h"
#include "storage/sstable/block/block_density.h"
#include "storage/sstable/footer.h"
#include "storage/sstable/page_cache.h"
#include "storage/sstable/sstable_stats.h"

/* ---- writing: on a plain stack of any thread ---- */
typedef struct sstable_writer sstable_writer;
typedef struct sstable_write_options {
    double bloom_fp_chance; /* 1 = no filter */
    compression_params compression;
    partition_watch watch;
    const char *name;  /* of the file, for `watch`; must outlive the writer */
    bytes columns;     /* model/schema/column_types.h; copied. Empty: unknown */
    uint8_t format;    /* the highest format to write, at least 2; 0: no limit */
    bool is_derived;   /* its values are not rows, so its statistics only count its entries */
    size_t held_bytes; /* limits the blocks held to choose the compression; 0: 4 MiB */
    block_density density;
    size_t large_value_bytes; /* a value of this size gets its own block; 0: LARGE_VALUE_BYTES */
} sstable_write_options;
/* Makes the file; it must not exist. */
int sstable_writer_open(env *e, const char *path, const sstable_write_options *o,
                        sstable_writer **ret, err_info *err);
/* Keys ascend. */
int sstable_writer_add(sstable_writer *w, const sstable_entry *e, err_info *err);
/* Marks the file as a part of the stream that began at this time (sstable_stats.streamed). */
void sstable_writer_mark_streamed(sstable_writer *w, int64_t began_s);
/* Before the first entry: takes the compressor and the packed dictionary (or none) of a file of
 * the same format. ERR_CORRUPT: they are malformed. */
int sstable_writer_adopt(sstable_writer *w, compression_kind kind, bytes dictionary, err_info *err);
/* Appends blocks of that file (block_run.h) to a streamed file.
 * Runs follow an entry, and sstable_writer_end_copy and another entry follow them.
 * ERR_CORRUPT: a checksum is wrong, or the blocks are malformed or out of order. */
struct block_run;
int sstable_writer_copy(sstable_writer *w, const struct block_run *run, err_info *err);
/* last_key: of the last copied block. ERR_CORRUPT: no blocks precede it. */
int sstable_writer_end_copy(sstable_writer *w, bytes last_key, err_info *err);
/* Before sstable_writer_finish: accounts for the copied blocks by the statistics of their file.
 * ERR_CORRUPT: no entry follows the last of them. */
int sstable_writer_inherit(sstable_writer *w, const sstable_stats *source, err_info *err);
/* Returns the size that the file would have if it ended now, without its last index page, filters
 * and statistics. The first blocks count with their full length until their encoding is chosen. */
uint64_t sstable_writer_size(const sstable_writer *w);
/* Whether the file has reached this size after compression. To find out, the writer may choose the
 * encoding of its blocks early. */
bool sstable_writer_has_reached(sstable_writer *w, uint64_t size);
/* From now on: do workers wait for this file? Then it gets more of a busy core (env_give_way). */
void sstable_writer_hurry(sstable_writer *w, bool hurried);
/* Writes the rest, syncs, closes. */
int sstable_writer_finish(sstable_writer *w, uint64_t *ret_size, err_info *err);
/* After sstable_writer_finish: moves the lists of the top partitions to *ret, which is empty. */
void sstable_writer_take_top(sstable_writer *w, top_partitions *ret);
/* Frees; the file stays. NULL is fine; returns NULL. */
sstable_writer *sstable_writer_free(sstable_writer *w);

/* ---- the file's name ---- */
/* What is appended to it while the manifest does not name the file: before, and when it is to go.
 */
#define SSTABLE_UNNAMED ".tmp"
char *sstable_path_of(const char *data_dir, const char *directory,
                      uint64_t generation); /* malloc */
/* Removes one that is unnamed. */
void sstable_unlink(env *e, const char *path);
/* Is this name, without its directory, that of an SSTable? */
bool sstable_name_parse(const char *name, uint64_t *ret_generation);
/* Or that of one of Apache Cassandra's, which only sstableloader reads? */
bool sstable_name_is_foreign(const char *name);

/* ---- reading ---- */
typedef struct sstable sstable;
/* Called on any thread when an open file becomes unreadable, even if the reader drops the error. */
typedef struct sstable_alarm {
    void (*fn)(void *arg, const err_info *why); /* or NULL */
    void *arg;
} sstable_alarm;
typedef struct sstable_source {
    const char *path; /* the file may as well be unnamed */
    uint64_t generation;
    lru_cache *cache;  /* of blocks, shared by all files; or NULL */
    page_cache *pages; /* likewise; NULL: the file has a small one of its own */
    /* How many more SSTables may keep a descriptor; the others open their file for each read. NULL:
     * this one keeps it. */
    atomic_int *descriptors;
    bool is_derived; /* its owner reports its damage, and builds it again */
    sstable_alarm alarm;
} sstable_source;
/* The statistics and what stays in memory are read and checked. */
int co_fn sstable_open(env *e, const sstable_source *from, sstable **ret, err_info *err);
sstable *sstable_ref(sstable *t);
sstable *sstable_unref(sstable *t); /* NULL is fine; returns NULL */
void sstable_mark_obsolete(sstable *t);
bool sstable_is_obsolete(const sstable *t);
/* What a higher layer keeps with the file. It is released with the file's last reference. */
typedef struct sstable_attached {
    void (*release)(struct sstable_attached *x, bool is_obsolete);
    uint64_t (*count_bytes)(const sstable *of); /* on disk */
} sstable_attached;
void sstable_set_attached(sstable *t, sstable_attached *x); /* once */
sstable_attached *sstable_get_attached(const sstable *t);   /* NULL: none */
/* Tells this file from others of the same name. */
uint64_t sstable_fingerprint(const sstable *t);
/* Gives the file a further name. Blocks on the disk. */
int sstable_link(const sstable *t, const char *to, err_info *err);
/* The file's bytes as they are stored. */
int co_fn sstable_read_bytes(sstable *t, uint64_t offset, void *p, size_t n, err_info *err);
/* Starts to read these bytes, as far as the file has them, and does not wait. The kernel does not
 * read ahead in an SSTable, so a caller that reads its bytes in order announces the next ones. */
void sstable_prefetch_bytes(const sstable *t, uint64_t offset, uint64_t n);
/* A file that could not be read is left out of compaction until it is repaired. */
void sstable_set_suspect(sstable *t, bool suspect);
bool sstable_is_suspect(const sstable *t);
/* A read of it failed as no corrupt block fails: the disk did. */
bool sstable_is_unreadable(const sstable *t);
/* Clears sstable_is_unreadable, after the whole file has been read without an error. */
void sstable_set_readable(sstable *t);
/* What was found corrupt so far; into the arena, or (ret NULL) only how many. */
typedef struct sstable_damage {
    bytes after, before; /* storage keys between which some may be lost; null: no bound */
    uint64_t from, to;   /* it lies between these offsets */
} sstable_damage;
unsigned sstable_damages(sstable *t, arena *a, const sstable_damage **ret);
/* The column types that it was written with; null: it does not record them. */
int co_fn sstable_read_columns(sstable *t, arena *a, bytes *ret, err_info *err);
const sstable_stats *sstable_get_stats(const sstable *t);
/* The top partitions are not in the file. Its writer sets them before it shares the SSTable, or
 * worker 0 does later; `from` is emptied. NULL: they are not set. */
void sstable_set_top(sstable *t, top_partitions *from);
const top_partitions *sstable_get_top(const sstable *t);
/* How the blocks are stored. The compressor may differ from the table's option, which the
 * statistics record. */
typedef struct sstable_encoding {
    unsigned format;
    compression_kind compression;
    uint32_t dictionary_bytes; /* in the file; 0: it has none */
} sstable_encoding;
sstable_encoding sstable_get_encoding(const sstable *t);
static inline unsigned sstable_format(const sstable *t)
{
    return sstable_get_encoding(t).format;
}
/* Whether new SSTables no longer get its format. They get 3, or 4 if they have large values. */
static inline bool sstable_is_outdated(const sstable *t)
{
    return sstable_format(t) < SSTABLE_FORMAT_3;
}
uint64_t sstable_size(const sstable *t);
uint64_t sstable_disk_bytes(const sstable *t); /* with what is attached */
uint64_t sstables_size(sstable *const *files, size_t n);
const char *sstable_path(const sstable *t);
/* Where in the file the block begins that would hold the key, about. Not of one that rests. */
uint64_t co_fn sstable_locate(const sstable *t, bytes key);
/* The bytes of the blocks that hold a range, about. Reads the index if the file rests. */
int co_fn sstable_range_bytes(sstable *t, bytes from, bytes to, uint64_t *ret, err_info *err);
/* The sum for several files. One whose index cannot be read counts as empty. */
uint64_t co_fn sstables_range_bytes(sstable *const *files, size_t n, bytes from, bytes to);
uint64_t sstable_generation(const sstable *t);
/* Of the leveled strategy; the manifest keeps it. */
unsigned sstable_level(const sstable *t);
void sstable_set_level(sstable *t, unsigned level);
/* Where a file comes from; the manifest keeps it. */
typedef struct sstable_origin {
    uint64_t run; /* shared by the shards of one flush or merge (files/shards.h); 0: it is whole */
    uint64_t round; /* of repair, in which its latest rows arrived (maintenance/changes.h) */
} sstable_origin;
sstable_origin sstable_get_origin(const sstable *t);
void sstable_set_origin(sstable *t, sstable_origin o);
/* Marks of compaction, on worker 0: the file is being rewritten, or belongs to a merge in parts. */
typedef enum sstable_use { USE_REWRITE, USE_MERGE, SSTABLE_USES } sstable_use;
void sstable_set_used(sstable *t, sstable_use use, bool used);
bool sstable_is_used(const sstable *t, sstable_use use);
/* What worker 0 remembers for compaction/garbage.h. */
typedef struct garbage_notes {
    bool is_known, is_linked;
    bool grows_with_time; /* the share, even if no file changes */
    double share;
    double repeated_share; /* the keys of rows that newer files continue; only a merge frees it */
    uint64_t files;        /* of the table's version at the estimate */
    int64_t estimated_us, links_valid_until_us;
    uint64_t snapshots; /* snapshot_count_changes at the last look at its links */
    unsigned holds;     /* snapshot_hold */
} garbage_notes;
garbage_notes *sstable_garbage(sstable *t);
uint64_t sstable_bloom_bytes(const sstable *t); /* in the file */
uint64_t sstable_index_bytes(const sstable *t); /* in memory, without pages; 0: it rests. About */
/* Frees the index, unless sstable_load_filter has made the filter resident. The file then "rests"
 * until a read loads the index again. It must not be in use yet. */
void sstable_rest(sstable *t);
/* An estimate of the reads that had to look into it, since it was opened. */
void sstable_count_reads(sstable *t, unsigned n);
uint64_t sstable_reads(const sstable *t);
/* File size over the size of keys and values before compression; -1: it is not compressed. */
double sstable_compression_ratio(const sstable *t);
/* Whether the file may have the partition with this prefix of storage keys. Also true if the filter
 * cannot be read. */
bool co_fn sstable_may_contain(sstable *t, bytes partition_prefix);
/* Who will ask that, and then seek, of several files waits for the memory of all at one time. */
void sstable_prefetch(const sstable *t, bytes partition_prefix);

/* What a scan will read of one file. It is only advice: it changes no result, and an iterator moves
 * past the end like any other. */
typedef struct sstable_slice {
    bytes end; /* the key at which it stops, the lower one if it goes backward; null: none */
    /* How many entries it probably reads before that; UINT64_MAX: all, 0: unknown. Divide a limit
     * among the files that share it: too high a number wastes up to 768 KiB of disk reads. */
    uint64_t entries;
    bool is_scan; /* for sstable_start_blocks; see sstable_iter_mark_scan */
} sstable_slice;

/* ---- reads that start early ----
 * A read that is sure to need several files waits for the disk twice, not twice for each:
 *
 *   1. sstable_start_summary for every file, which matters only for its first read;
 *   2. sstable_start_page for every file;
 *   3. for every file, sstable_may_contain, and if so sstable_start_blocks;
 *   4. the seeks.
 *
 * Each step may be left out. The bytes go to the kernel's page cache, so nothing is allocated and
 * nothing must be cancelled. Errors are left to the seek. Steps 2 and 3 search the file's index,
 * and make a system call unless the node's caches have the bytes, so skip them for one file. */
/* Prefetches the file's index summary, unless the index is in memory. */
void sstable_start_summary(const sstable *t);
/* Starts to read the index page and the filter for a key, unless they are cached.
 * It waits only for the summary. */
void co_fn sstable_start_page(sstable *t, bytes key);
/* Starts to read the block for sstable_iter_seek(key, backward), and as many more as the slice
 * (or NULL) expects. It waits only for the index page. The key is not null. */
void co_fn sstable_start_blocks(sstable *t, bytes key, bool backward, const sstable_slice *slice);

/* ---- iterators ----
 * An iterator reads ahead by itself while its blocks follow each other (read_ahead.h). */
typedef struct sstable_iter sstable_iter;
sstable_iter *sstable_iter_new(sstable *t);
sstable_iter *sstable_iter_new_keys(sstable *t); /* for a caller that looks only at keys */
/* Creates an iterator that charges large blocks to the arena's memory account. A move returns
 * ERR_NEEDS_MEMORY if the account refuses a block. */
sstable_iter *sstable_iter_new_for(sstable *t, const arena *a);
/* Before the first seek: its blocks go into the cache even if that is full. */
void sstable_iter_keep_blocks(sstable_iter *it);
/* Makes the iterator seldom put its blocks into the block cache, because the caller caches the row.
 * Call it before the first seek. */
void sstable_iter_spare_cache(sstable_iter *it);
/* Makes the iterator's next moves read only the large values that `f` needs, so its rows may lack
 * values (model/row/large_values.h). The filter must outlive these moves. */
void sstable_iter_filter_values(sstable_iter *it, value_filter *f);
/* Makes the iterator's moves read no large values. Where sstable_iter_lacks_values says so,
 * sstable_iter_load_values must then precede sstable_iter_value. */
void sstable_iter_defer_values(sstable_iter *it);
bool sstable_iter_lacks_values(const sstable_iter *it);
int co_fn sstable_iter_load_values(sstable_iter *it, err_info *err);
/* Before a seek: makes the iterator read the expected entries at once, and read ahead no further
 * than slice->end, which must stay valid until the next call. The call itself reads nothing. */
void sstable_iter_expect(sstable_iter *it, const sstable_slice *slice);
/* To read the whole file once, in order: it leaves the caches alone, and its buffer has at most
 * buffer_max bytes. Fails when the file's index cannot be read. */
enum { SSTABLE_READ_AHEAD = 256 << 10 }; /* the largest buffer */
int co_fn sstable_iter_new_sequential(sstable *t, size_t buffer_max, sstable_iter **ret,
                                      err_info *err);
sstable_iter *sstable_iter_free(sstable_iter *it); /* NULL is fine; returns NULL */
/* Forward: to the first key >= `key`. Backward: to the last key < `key`; null: to the last. */
int co_fn sstable_iter_seek(sstable_iter *it, bytes key, bool backward, err_info *err);
/* Forward, to the last entry of the block that lies at this share (0 to 1) of the file's blocks by
 * size. An entry that is larger than a block is the last of its block. */
int co_fn sstable_iter_seek_share(sstable_iter *it, double share, err_info *err);
/* Before a seek: keeps the iterator from evicting cached pages and blocks that other reads use, and
 * lets its buffer grow to buffer_max bytes. If the file's index is not in memory, this reads its
 * summary; the seek reports any error. */
void co_fn sstable_iter_mark_scan(sstable_iter *it, size_t buffer_max);
/* One on, in the direction of the last seek. */
int co_fn sstable_iter_next(sstable_iter *it, err_info *err);
/* After a seek or step forward failed on a block that cannot be read: on behind it. */
int co_fn sstable_iter_skip(sstable_iter *it, err_info *err);
/* A place names an entry of one file: its block's number, and 32 bits for its offset in the block.
 * Places ascend as keys do. */
uint64_t sstable_iter_place(const sstable_iter *it);
/* Estimates the byte offset of an entry from its place (sstable_iter_place), if blocks have about
 * block_bytes each. */
static inline double sstable_place_offset(uint64_t place, uint32_t block_bytes)
{
    const uint32_t inside = (uint32_t)place;
    return (double)(place >> 32) * block_bytes + (inside < block_bytes ? inside : block_bytes);
}
/* Forward from that entry on. ERR_NOT_FOUND: no entry has this place. */
int co_fn sstable_iter_seek_place(sstable_iter *it, uint64_t place, err_info *err);
/* Starts to read the blocks with these ascending numbers, which an iterator that moves forward
 * will visit. It waits only for their index pages, and does not move. */
void co_fn sstable_iter_start_blocks(sstable_iter *it, const uint32_t *numbers, unsigned n);
/* The first place of the block that would hold the key. It reads no block, and does not move. */
int co_fn sstable_iter_find_place(sstable_iter *it, bytes key, uint64_t *ret, err_info *err);
bool sstable_iter_valid(const sstable_iter *it);
bytes sstable_iter_key(const sstable_iter *it);   /* valid until the iterator moves */
bytes sstable_iter_value(const sstable_iter *it); /* likewise */
