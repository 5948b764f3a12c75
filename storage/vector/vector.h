/* vector.h: finds the rows whose vectors are most similar to a query.
 *
 * Each SSTable gets one graph file for each indexed column, built in the background. Memtables, and
 * SSTables whose graph is missing or damaged, are scanned, so no row depends on a build.
 *
 * Thread:  storage_find_nearest on any worker; the rest on worker 0.
 * Errors:  those of storage_read and request_yield; ERR_TIMEOUT after the request's deadline.
 * Format:  docs/internals/formats.md, "Vector graph".
 */
#pragma once
#include "base/similarity.h"
#include "model/key.h"
#include "model/row/row.h"
#include "runtime/request.h"
#include "storage/core/options.h"

/* An index on a regular or static column of the type vector<float, dimension>. Values of another
 * length, and those that similarity_accepts refuses, are never found. */
typedef struct vector_index {
    column_id column;
    uint32_t dimension;
    similarity similarity;
} vector_index;

/* Replaces the table's list (copied). Missing graphs are built, and others are deleted. */
void co_fn storage_set_vector_indexes(storage *s, const uuid *table, const vector_index *indexes,
                                      unsigned n);

/* Builds the column's graphs again and waits. Searches use the old ones meanwhile. */
int co_fn storage_rebuild_vector_graphs(storage *s, const uuid *table, column_id column,
                                        err_info *err);

typedef struct vector_query {
    uuid table;
    vector_index index;
    const float *vector; /* must pass similarity_accepts */
    uint32_t count;      /* rows wanted, at least 1 */
    /* Ranges of storage keys, sorted and disjoint. A bound may lie inside a partition. */
    const key_range *ranges;
    unsigned n_ranges;
    /* Called once for each candidate, the most promising first, with the storage key of a row or
     * static row (valid during the call). A candidate may be overwritten, deleted or expired, so
     * this reads the row. Returns 1 and the similarity_score of the current vector if the row
     * qualifies, 0 if not, or an error that ends the search. May suspend. */
    int (*check)(void *arg, bytes key, float *ret_score);
    void *arg;
} vector_query;

/* Offers candidates until none is left that could beat the `count` best rows that qualified. The
 * caller keeps those rows. */
int co_fn storage_find_nearest(storage *s, const request *rq, const vector_query *q);

/* One independent graph within a graph file. */
typedef struct vector_segment_info {
    uint64_t first_vector, vectors; /* numbered in key order within the SSTable */
    uint64_t bytes;
    bytes first_key, last_key; /* storage keys */
} vector_segment_info;

typedef struct vector_graph_info {
    column_id column;
    const char *sstable_path;
    bool built; /* false: the SSTable is scanned, and the rest is zero */
    unsigned version, n_segments;
    uint64_t vectors, bytes;
    const vector_segment_info *segments;
} vector_graph_info;

/* One for each SSTable and vector index of the table, in the arena. Any thread. */
unsigned storage_list_vector_graphs(storage *s, const uuid *table, arena *a,
                                    const vector_graph_info **ret);
