/* row.h: rows, cells, deletions, and their merge.
 *
 * As in Cassandra 3 and later: a row has primary key liveness (its marker), a row deletion, cells
 * (simple ones, and one per element of a multi-cell column, told apart by their path), and per
 * multi-cell column a deletion of what was there before.
 *
 * row_merge is pure, commutative, associative and idempotent (storage_semantics: reconcile).
 * Nothing here looks at the clock but functions that take now_s.
 *
 * Encoded rows (docs/internals/formats.md, "row") do not depend on the schema: columns are numbered
 * by column_id, a hash of the name, so that any two nodes that add a column agree.
 *
 * Units:  timestamps in us since 1970 as clients give them; local deletion time and expiry in s.
 */
#pragma once
#include "base/arena.h"
#include "base/buf.h"
#include "base/bytes.h"
#include "base/errors.h"

#define NO_TIMESTAMP INT64_MIN
#define NO_DELETION_TIME UINT32_MAX
/* Times from here on, 2038 to 2106, come from sstableloader and from long TTLs. Earlier releases
 * cannot read them. */
#define LATE_TIME_S INT32_MAX
#define NO_TTL 0
#define MAX_TTL_S 630720000

/* A time as it is stored and sent, and back. "None" has always been stored as 7FFFFFFF, so that
 * second and NO_DELETION_TIME change places. Exactly the late times have the high bit. */
static inline uint32_t time_stored(uint32_t s)
{
    return (s << 1) == (UINT32_MAX << 1) ? s ^ 1u << 31 : s;
}

typedef uint32_t column_id;
column_id column_id_of(bytes name); /* never 0 */
#define COLUMN_RAW_CLUSTERING 0     /* no column: see raw_clustering.h */

typedef struct deletion {
    int64_t timestamp; /* NO_TIMESTAMP: nothing is deleted */
    uint32_t local_s;  /* when it was made, for gc_grace; NO_DELETION_TIME */
} deletion;
#define DELETION_NONE ((deletion){NO_TIMESTAMP, NO_DELETION_TIME})

static inline bool deletion_is_none(deletion d)
{
    return d.timestamp == NO_TIMESTAMP;
}
/* Covers what was written at its timestamp or before. */
static inline bool deletion_covers(deletion d, int64_t timestamp)
{
    return timestamp <= d.timestamp && d.timestamp != NO_TIMESTAMP;
}
deletion deletion_max(deletion a, deletion b);
static inline bool deletion_eq(deletion a, deletion b)
{
    return a.timestamp == b.timestamp && a.local_s == b.local_s;
}

typedef struct liveness {
    int64_t timestamp; /* NO_TIMESTAMP: no marker */
    int32_t ttl_s;     /* NO_TTL */
    uint32_t expiry_s; /* NO_DELETION_TIME when it never expires */
} liveness;
#define LIVENESS_NONE ((liveness){NO_TIMESTAMP, NO_TTL, NO_DELETION_TIME})
/* A bit in the ttl of a marker: when the marker is dead, so is the row, whatever cells it has,
 * until a newer marker comes. Rows of materialized views have it (view/view_rows.h). */
#define TTL_RULES (1 << 30)
static inline bool liveness_rules(liveness l)
{
    return l.ttl_s & TTL_RULES;
}
/* Without a ttl besides, it is dead from the start; the expiry says when it was made. */
static inline bool liveness_hides(liveness l)
{
    return l.ttl_s == TTL_RULES;
}

enum cell_flags { CELL_TOMBSTONE = 1, CELL_EXPIRING = 2, CELL_COUNTER = 4 };

typedef struct cell {
    column_id column;
    uint8_t flags;
    int32_t ttl_s;    /* expiring only */
    uint32_t local_s; /* tombstone: when deleted; expiring: its expiry; else NO_DELETION_TIME */
    int64_t timestamp;
    bytes path;  /* element of a multi-cell column, byte-comparable: list timeuuid, set/map
                    key, UDT field number (u16); null for simple cells */
    bytes value; /* tombstone: null. Counter: the shards (counter.c) */
} cell;

typedef struct column_deletion {
    column_id column;
    deletion deletion;
} column_deletion;

typedef struct row {
    bytes clustering; /* encoded (key.h); null in a static row */
    liveness live;
    deletion deletion;
    uint32_t n_cells, n_column_deletions;
    cell *cells;                       /* by column, then path */
    column_deletion *column_deletions; /* by column */
} row;

int cell_order(const cell *a, const cell *b); /* by column, then path */
bool cell_is_live(const cell *c, int64_t now_s);
bool liveness_is_live(liveness l, int64_t now_s);
/* A row exists for a reader when its marker is live or, unless that rules, any cell of a column. */
bool row_is_live(const row *r, int64_t now_s);
bool row_is_empty(const row *r);
/* Whether both have the same content, whatever their clusterings. NULL equals only NULL. */
bool row_eq(const row *a, const row *b);
/* Compares two rows by their clusterings, for qsort. */
int row_clustering_order(const void *a, const void *b);
const cell *row_find(const row *r, column_id column); /* the first cell of the column, or NULL */

/* Which of two cells of the same column and path wins. Counters merge into *room. */
cell cell_merge(const cell *a, const cell *b, arena *room);
liveness liveness_merge(liveness a, liveness b);
/* A copy whose cells and deletions may be dropped without touching r; values are shared. */
row *row_copy(const row *r, arena *room);
/* Rows of equal clustering. The result shares the inputs' memory and the arena's. */
row *row_merge(const row *a, const row *b, arena *room);
/* The same for n rows, in n log n time. Increments of counters are not added up. */
row row_merge_all(const row *rows, size_t n, arena *room);
/* Drops what d covers (in place): cells, marker, older row and column deletions. If a counter
 * survives, d becomes the row's own deletion, unless that is newer (see row_merge.c). */
void row_apply_deletion(row *r, deletion d);
/* The same for the deletion of a stored row's range or partition. If the row does not carry d, its
 * counters also lose the shards from before d, which a merge has given a later timestamp. */
void row_apply_outer_deletion(row *r, deletion d, arena *room);
/* Drops what the row's own deletions cover; a merged row is always so. */
void row_normalize(row *r);
/* Drops the marker and the cells that `newer` has with greater timestamps, and what its column
 * deletions cover (in place); merging the two again gives what it gave before. Counters stay, they
 * add up. Returns whether anything went. */
bool row_drop_overwritten(row *x, const row *newer);
/* Puts cells and column deletions in order and merges duplicates, for rows built in any order;
 * everything else here expects and keeps the order. */
void row_sort(row *r, arena *room);
/* Is there anything in it that expires or deletes? Else row_purge changes nothing. */
bool row_can_die(const row *r);
/* Is there anything that row_purge would drop if no timestamp kept it? */
bool row_has_droppable(const row *r, int64_t now_s, int64_t gc_before_s);
/* For compaction and reads: expired cells become tombstones; tombstones and deletions with local
 * time < gc_before_s and timestamp < purge_before go. Returns false when nothing is left. */
bool row_purge(row *r, int64_t now_s, int64_t gc_before_s, int64_t purge_before_timestamp);

/* Encoded form, without the clustering. Decoding shares the encoded memory; ERR_CORRUPT. */
void row_encode(const row *r, buf *out);
int row_decode(bytes encoded, arena *a, row *ret, err_info *e);

/* Whether d leaves nothing of the encoded row. False if the row is malformed. */
bool row_is_covered(bytes encoded, deletion d);

/* The columns that a reader looks at, ascending. */
typedef struct column_filter {
    uint32_t n;
    const column_id *ids;
    const struct column_filter *dropped; /* the columns that were ever dropped; NULL: none */
    /* Single elements of other columns, by cell_order. Only their columns and paths are set. */
    uint32_t n_elements;
    const cell *elements;
} column_filter;
/* Whether a filter, which may be NULL, names the column. */
bool column_filter_has(const column_filter *f, column_id column);
/* As row_decode, but it leaves out the live cells that the filter does not name, after the first
 * one that keeps the row alive, which a cell of a dropped column does not. Such a row must not be
 * merged or stored. If the replicas' rows are equal, their merge gives the reader the same. */
int row_decode_columns(bytes encoded, const column_filter *f, int64_t now_s, arena *a, row *ret,
                       err_info *e);
/* How many cells and column deletions row_decode would allocate, without allocating. */
size_t row_count_items(bytes encoded);
/* Merge on encoded rows: the memtable's and compaction's workhorse. */
int row_merge_encoded(bytes a, bytes b, arena *room, buf *out, err_info *e);
void deletion_encode(deletion d, buf *out);
int deletion_decode(bytes encoded, deletion *ret);

/* Counters: global shards (node id, clock, count), merged by highest clock. */
typedef struct counter_shard {
    uint8_t node[16];
    int64_t clock, count;
} counter_shard;
bytes counter_build(arena *a, const counter_shard *shards, size_t n);
int64_t counter_total(bytes shards);
/* The highest clock of its shards: the time of the last increment, in microseconds. */
int64_t counter_last_clock(bytes shards);
/* The shard of a node; false: it has none. */
bool counter_find(bytes shards, const uint8_t node[16], counter_shard *ret);
/* Returns the shards without those that were last incremented until this time, but at least one. */
bytes counter_drop_until(bytes shards, int64_t time_us, arena *room);
bytes counter_merge(bytes a, bytes b, arena *room);
