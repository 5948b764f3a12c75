/* mutation.h: a change to one partition of one table; what the commit log, the memtable and peers
 * are given.
 *
 * Owner: the arena it was made in. Rows and tombstones need not be sorted.
 */
#pragma once
#include "base/arena.h"
#include "base/buf.h"
#include "base/uuid.h"
#include "model/row/row.h"

typedef struct range_tombstone {
    bytes start, end; /* encoded bounds (key.h): covers start <= clustering < end */
    deletion deletion;
} range_tombstone;

/* Range tombstones as a list of disjoint ranges in order, each with the newest deletion of what
 * overlapped there; without those that d (the partition's) covers. Input in any order. */
range_tombstone *ranges_normalize(const range_tombstone *ranges, uint32_t n, deletion d, arena *a,
                                  uint32_t *ret_n);
/* What a normalized list deletes at a clustering. */
deletion ranges_at(const range_tombstone *ranges, uint32_t n, bytes clustering);

typedef struct mutation {
    uuid table;
    bytes key;         /* raw partition key */
    deletion deletion; /* of the partition, or DELETION_NONE */
    row *static_row;   /* or NULL */
    uint32_t n_rows, n_ranges;
    row *rows;
    range_tombstone *ranges;
    /* In a list that storage is to write: it is derived from a mutation before it, and is skipped
     * if its table was dropped. Not encoded. */
    bool joined;
} mutation;

/* Merges rows of equal clustering and overlapping range tombstones, for a mutation that was put
 * together from many changes: storage would merge each with all before it. Not for increments of
 * counters. The arrays that m pointed to are not changed. */
void mutation_merge_repeats(mutation *m, arena *a);
/* The same for rows only, however few there are. */
void mutation_merge_rows(mutation *m, arena *a);
/* One mutation with the effect of n > 0 on the same partition. It shares their values. */
mutation *mutation_merge(const mutation *const *ms, size_t n, arena *a);

/* Appends / reads the versioned serialized form (commit log records, internode messages).
 * Decoding shares the memory of `encoded`. ERR_CORRUPT. */
void mutation_encode(const mutation *m, buf *out);
int mutation_decode(bytes encoded, arena *a, mutation *ret, err_info *e);
/* How many rows, cells and deletions mutation_decode would allocate, without allocating. */
size_t mutation_count_items(bytes encoded);
/* The rows of what mutation_encode wrote, one after the other. */
typedef struct encoded_rows {
    reader in;
    bytes static_row; /* encoded (row_encode); or null */
} encoded_rows;
void encoded_rows_open(encoded_rows *x, bytes encoded_mutation);
/* Encoded; as many as there are. */
static inline bytes encoded_rows_next(encoded_rows *x, bytes *ret_clustering)
{
    *ret_clustering = rd_vbytes(&x->in);
    return rd_take(&x->in, rd_be32(&x->in));
}
/* Whether it has only tombstones. */
bool mutation_only_deletes(const mutation *m);
/* An estimate of the bytes that it holds, without encoding it. */
size_t mutation_size(const mutation *m);
/* The least and the greatest timestamp of anything in it; when it changes nothing, min is greater.
 */
typedef struct timestamp_span {
    int64_t min, max;
} timestamp_span;
timestamp_span mutation_timestamps(const mutation *m);
static inline void timestamp_span_add(timestamp_span *s, int64_t timestamp)
{
    if (timestamp == NO_TIMESTAMP) /* nothing */
        return;
    s->min = timestamp < s->min ? timestamp : s->min;
    s->max = timestamp > s->max ? timestamp : s->max;
}
void timestamp_span_add_row(timestamp_span *s, const row *r);
