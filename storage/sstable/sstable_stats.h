/* sstable_stats.h: what an SSTable's file tells about its content without being read.
 *
 * Gathered while entries are written, kept under one key of the file (docs/internals/formats.md,
 * "SSTable"). Reads leave files out by it, compaction chooses by it, and people look at it.
 *
 * Thread: a builder belongs to one thread; statistics are immutable.
 * Errors: ERR_CORRUPT: bytes that make no sense, or a format newer than this one.
 */
#pragma once
#include "base/estimated_histogram.h"
#include "model/row/row.h"
#include "storage/core/options.h"
#include "storage/sstable/top_partitions.h"

/* When tombstones were made and expiring cells expire (local time, s): at most DROP_BINS bins. When
 * there are more, two neighbours become one, those that together span the least; a bin counts as
 * of its last point, so that never more counts as droppable than is. */
enum { DROP_BINS = 100 };
typedef struct drop_times {
    unsigned n;
    struct drop_bin {
        uint32_t first_s, local_s; /* the first is not kept in files */
        uint64_t count;
    } bins[DROP_BINS + 1]; /* ascending; one in spare */
} drop_times;
void drop_times_add(drop_times *d, uint32_t local_s, uint64_t count);
uint64_t drop_times_before(const drop_times *d, int64_t s);

enum {
    SSTABLE_HAS_DELETIONS = 1, /* of partitions */
    SSTABLE_HAS_RANGES = 2,
    SSTABLE_HAS_STATICS = 4,
    SSTABLE_HAS_ROW_DELETIONS = 8,
    SSTABLE_HAS_MARKERS = 16,
    SSTABLE_HAS_COLLECTIONS = 32, /* cells with a path, column deletions */
    SSTABLE_HAS_OTHERS = 64,      /* cells of columns that are not listed */
    SSTABLE_HAS_OVERLAPS = 128,   /* range tombstones of one partition may overlap */
};
enum { STATS_COLUMNS = 64 };
typedef struct sstable_stats {
    int64_t created_s;                                   /* 0: not known (format 1) */
    int64_t min_timestamp, max_timestamp;                /* of everything written in it */
    uint32_t min_local_deletion_s, max_local_deletion_s; /* of what was deleted or expires;
                                                          * NO_DELETION_TIME: nothing was, or
                                                          * something never dies */
    int32_t min_ttl_s, max_ttl_s;                        /* of what expires; NO_TTL: nothing does */
    uint8_t compression;                                 /* compression_kind; 0 where not known */
    uint8_t parts;                                       /* SSTABLE_HAS_* */
    /* It came from another node, in the stream that began at created_s. Its first and last key are
     * exact. Its other bounds may be wider than its content, and its counts are estimates. */
    bool streamed;
    uint64_t entries, rows, cells, tombstones, partitions;
    uint64_t elements;   /* cells, row markers and deletions: what tombstones are a share of */
    uint64_t data_bytes; /* keys and values before compression */
    uint64_t min_partition_bytes, max_partition_bytes;
    bytes min_key, max_key;
    bytes min_clustering, max_clustering; /* of rows and bounds of range tombstones; null: none */
    unsigned n_columns; /* those with cells in rows that are not static, ascending */
    column_id columns[STATS_COLUMNS];
    drop_times drops;
    estimated_histogram partition_bytes, partition_cells; /* per partition */
} sstable_stats;

/* The share (0 to 1) of tombstones and expired cells from before gc_before_s. */
double sstable_stats_droppable(const sstable_stats *s, int64_t gc_before_s);
/* Can a row of the file add nothing to a row that already has what `known` has? Everything in the
 * file that is not newer than `covered` is deleted there. Not asked of partitions: whether the file
 * has partition deletions, range tombstones or static rows is for the caller. */
bool sstable_stats_add_nothing(const sstable_stats *s, const row *known, deletion covered);
/* May rows with start <= clustering < end, or a range tombstone that touches them, be there? */
bool sstable_stats_touch_slice(const sstable_stats *s, bytes start, bytes end);

/* Format 1 gives what it knows. The keys are copied into the arena. */
int sstable_stats_decode(bytes encoded, arena *a, sstable_stats *ret, err_info *err);

typedef struct stats_builder {
    sstable_stats stats; /* but for keys and clusterings, which are: */
    buf min_key, last_key, min_clustering, max_clustering;
    buf range_end;         /* of the last range tombstone of the partition; empty: there was none */
    size_t partition_size; /* of the prefix in last_key */
    bool is_derived;       /* the values are not rows */
    bool in_rows;          /* last_key is a row's */
    uint64_t bytes, cells; /* of the partition in the making */
    uint64_t tombstones;   /* of that partition, as Cassandra's guardrail counts them */
    top_partitions top;
    partition_watch watch;
    const char *path; /* that the watcher is told */
    arena room;
} stats_builder;

void stats_builder_init(stats_builder *b, int64_t created_s);
void stats_builder_done(stats_builder *b);
typedef struct sstable_entry {
    bytes key;
    size_t partition_size; /* of the partition prefix in the key */
    bytes value;
    const row *decoded; /* what value encodes, where the caller has it; NULL: it is decoded here */
} sstable_entry;
/* In the order of their keys. *ret_first: it is the first of its partition. */
int stats_builder_add(stats_builder *b, const sstable_entry *e, bool *ret_first, err_info *err);
/* Accounts for blocks with so many bytes of keys and values that were copied from the source. */
void stats_builder_inherit(stats_builder *b, const sstable_stats *source, uint64_t data_bytes);
/* Call one of these after the last entry. */
void stats_builder_end(stats_builder *b);
void stats_builder_encode(stats_builder *b, buf *out);
void sstable_stats_encode(const sstable_stats *s, buf *out);
