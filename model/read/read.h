/* read.h: what is asked of a replica, and what it answers.
 *
 * A read names one partition or a range of the ring, and which rows of each partition. The
 * answer keeps tombstones, so that answers of several replicas merge; live rows are counted
 * against the limits. A page's end is a position (storage key), so paging resumes exactly.
 *
 * Owner: the arena it was made in.
 */
#pragma once
#include "base/arena.h"
#include "base/buf.h"
#include "base/uuid.h"
#include "model/key.h"
#include "model/mutation.h"
#include "model/read/tombstones.h"
#include "model/row/row.h"

/* Rows with start <= clustering < end, encoded bounds (key.h). A single row: its encoding, and
 * the same followed by a zero byte. */
typedef struct clustering_slice {
    bytes start, end;
} clustering_slice;

clustering_slice slice_of_row(bytes clustering, arena *a);
/* Compares two slices by their starts, for qsort and bsearch. */
int slice_order(const void *a, const void *b);

/* Which rows of those: the ones that have this value by an index (index/entries.h). */
typedef enum index_match {
    INDEX_EQUAL,
    INDEX_RANGE,  /* from value to `to` */
    INDEX_PREFIX, /* LIKE: of text, as it is */
    INDEX_SUFFIX,
    INDEX_CONTAINS,
} index_match;

typedef struct index_clause {
    uuid id;           /* its shared id (schema.h) */
    index_match match; /* all but INDEX_EQUAL: by ordered indexes only */
    bytes value;       /* its byte-comparable form; null: no index is used */
    bytes to;          /* INDEX_RANGE: exclusive; null: there is no end */
    /* A further clause that the rows must meet, or NULL. A replica reads the index of any one of
     * them, and may leave out the rows that fail the others. The caller must check all of them. */
    const struct index_clause *next;
    /* An alternative, or NULL. Alternatives form a union, which a row meets if it meets one of
     * them. Only the first has a `next`. */
    const struct index_clause *other;
} index_clause;
enum { INDEX_CLAUSES_MAX = 8, INDEX_UNION_MAX = 256 };

/* At least one range. They ascend without overlap, the last ends where the command does, and their
 * bounds are those of tokens. Only the first may have a null start. */
typedef struct range_set {
    uint32_t n;
    const key_range *p;
} range_set;

/* Every read copies a read_command, so its members are ordered to leave no padding. */
typedef struct read_command {
    uuid table;
    /* One partition: key set. A range: key null, from (inclusive) and to (exclusive) in storage
     * keys' order; null = the ring's end. */
    bytes key;
    bytes from, to;
    partitioner partitioner;
    uint32_t n_slices; /* sorted, disjoint; 0 = all rows. Never reversed here */
    const clustering_slice *slices;
    bool reversed;    /* rows of a partition in descending order */
    bool static_only; /* DISTINCT: the first live thing tells that a partition exists */
    bool with_static; /* the table has static columns and they matter */
    bool from_client; /* the thresholds apply in replicated system keyspaces too; not sent */
    uint32_t limit;   /* live rows in all; UINT32_MAX = none */
    uint32_t partition_limit; /* live rows per partition */
    /* Not sent, each replica has its own: give up when so many were met; 0: never. */
    uint32_t max_tombstones;
    uint64_t max_bytes; /* stop a page after about this much; 0 = none */
    int64_t now_s;
    uint32_t tombstones_before, live_before; /* read_command_carry_count; not sent */
    tombstone_rules counting;                /* not sent; zero: the coordinator sets it */
    /* Rows may lack other cells (row_decode_columns); NULL: all. See read_command_encode_narrow. */
    const column_filter *columns;
    /* The columns whose large values are needed (model/row/large_values.h); NULL: all columns. */
    const column_filter *valued;
    /* Resume: position of the last row returned (partition key, clustering); null = the start. */
    bytes resume_key;
    bytes resume_clustering;        /* null with resume_key set: that partition is finished */
    uint32_t resume_partition_rows; /* rows of that partition already returned */
    /* Not sent: how far partition_limit exceeds the need, in place of rows of dropped columns. */
    uint32_t spare_rows;
    index_clause index; /* a reversed index read needs a key */
    /* The parts of the range that are read; NULL: all of it. */
    const range_set *only;
    /* Not sent: a range read may skip the SSTables that have only older timestamps. 0: none. */
    int64_t written_since_us;
    /* Not sent: shared by a series of single rows (storage/read/row_cursors.h); or NULL. */
    struct row_cursors *cursors;
} read_command;
/* Sets the slices to what the ranges cover together. They may overlap, and be in any order. */
void read_command_set_slices(read_command *c, const clustering_slice *ranges, uint32_t n, arena *a);
/* For ascending storage keys before the command's end: null if the command reads this key, and else
 * the start of its next range. *range begins at 0, and follows the keys. */
static inline bytes read_command_skip(const read_command *c, bytes key, uint32_t *range)
{
    if (!c->only)
        return BYTES_NULL;
    while (*range + 1 < c->only->n && bytes_cmp(c->only->p[*range].to, key) <= 0)
        ++*range;
    bytes start = c->only->p[*range].from;
    return bytes_cmp(key, start) < 0 ? start : BYTES_NULL;
}
/* Turns the command into a read of one partition, without an index. */
static inline void read_command_set_key(read_command *c, bytes key)
{
    c->key = key;
    c->from = c->to = BYTES_NULL;
    c->index = (index_clause){.value = BYTES_NULL};
}
/* Is the row within the slices? */
bool read_command_selects(const read_command *c, bytes clustering);

typedef struct partition {
    bytes key; /* raw partition key */
    deletion deletion;
    row *static_row; /* or NULL */
    uint32_t n_rows, n_ranges;
    row **rows; /* in the asked order */
    range_tombstone
        *ranges; /* those that touch the slices, up to where the answer ends; any order */
} partition;
/* Of a partition whose rows ascend; NULL: it has none such, or is NULL itself. */
const row *partition_find_row(const partition *p, bytes clustering);
/* The newest partition, range or row deletion at a clustering; null stands for the static row. The
 * rows must ascend. */
deletion partition_deletion_at(const partition *p, bytes clustering);

typedef struct read_result {
    uint32_t n_partitions;
    partition *partitions;
    uint32_t live_rows;
    bool more;               /* a limit stopped the read: resume from the last row */
    bool partition_finished; /* with more: the last partition has no further rows asked for */
    uint32_t tombstones; /* for the thresholds (tombstones.h); of several token ranges, the most */
    uint32_t sstables;   /* that were read; sent only by read_result_encode_counted */
    bool range_ended;    /* it reaches the end of a token range; not sent */
    bool differed;       /* it was merged from answers that were not alike; not sent */
    bool lacks_rows;     /* see read_result_forget_dropped; not sent */
    bool lacks_values;   /* large values outside `valued` were omitted; do not store the rows */
    int64_t took_ns;     /* by whoever read it or had it read; not sent */
} read_result;

/* The request continues behind r, which has `more`. Its tombstones count toward the thresholds of
 * the next read, except those that this read meets again. */
void read_command_carry_count(read_command *c, const read_result *r);

/* The same for a request without pages: the count restarts after READ_PAGE_ROWS live rows. */
enum { READ_PAGE_ROWS = 5000 };
static inline void read_command_went_on(read_command *c, const read_result *r)
{
    read_command_carry_count(c, r);
    if (c->live_before >= READ_PAGE_ROWS)
        c->live_before = c->tombstones_before = 0;
}

/* The partition without the rows that the command does not select. The others keep their order, and
 * are not counted (read_result_merge). */
read_result partition_select(const read_command *cmd, const partition *p, arena *a);

/* The greatest timestamp in it, deletions included; NO_TIMESTAMP: it is empty. */
int64_t read_result_newest(const read_result *r);

/* Serialized for peers. ERR_CORRUPT. */
void read_command_encode(const read_command *c, buf *out);
/* With `columns`, which read_command_encode leaves out. The answers must not be merged. */
void read_command_encode_narrow(const read_command *c, buf *out);
int read_command_decode(bytes encoded, arena *a, read_command *ret, err_info *e);
void read_result_encode(const read_result *r, buf *out);
/* With the number of SSTables that were read. */
void read_result_encode_counted(const read_result *r, buf *out);
int read_result_decode(bytes encoded, arena *a, read_result *ret, err_info *e);

/* A hash over what a reader could see, and the timestamps of deletions: two replicas with equal
 * digests need no repair of what was asked. Local deletion times do not count, nor how range
 * tombstones are cut and what they cover besides what was asked for and answered, nor rows and
 * partitions without content. Results must be as storage and read_result_merge give them to
 * the command: rows normalized, without what the partition's deletion and range tombstones cover.
 * Only the `valued` columns count with their values and ttls.
 * An expired cell counts as the tombstone that a compaction makes of it. With READ_END_TOLD,
 * answers that have `more` and equal digests end at the same place. */
void read_result_digest(const read_command *c, const read_result *r, uint8_t ret[16]);

/* Sets where one replica's answer ends, once its digest has matched those of the others. What
 * follows a live row that filled the limit was not compared, so the next read resumes after that
 * row. Any other end stays as the replica has reported it. */
void read_result_agreed(const read_command *c, read_result *r);

/* One answer out of several replicas' (same command, n >= 1): partitions in ring order, rows
 * merged, deletions applied, limits counted again. What lies behind the point where any replica
 * stopped is not yet known, so the answer ends there at the latest: it may have fewer live rows
 * than the limit, with `more` set; asking on from its end finds the rest.
 *
 * The end of an answer with `more` is the last row of the last partition, or (partition_finished)
 * that partition; the last row is there even if it has become empty, so look for row_is_live. An
 * unfinished partition without rows stopped before its first row: resume with an empty clustering
 * (reversed: a byte FF).
 *
 * Counting, here and in storage: a live row is one row. A partition without live rows whose static
 * row is live is one row, if the command has with_static and no slices, and no rows of it were
 * returned before (resume_partition_rows). With static_only a partition ends with the first live
 * thing, its live static row (unless the command resumes inside it) or a live row; coordinate_read
 * never ends such an answer inside a partition. */
read_result *read_result_merge(const read_command *c, const read_result *const *results, size_t n,
                               arena *a);
