/* sizes.h: computes the sizes that are compared with the batch and collection thresholds. */
#pragma once
#include "model/mutation.h"
#include "model/schema/schema.h"

/* What Cassandra adds to a cell's path and value: timestamp, TTL and local deletion time. */
enum { CELL_OVERHEAD_BYTES = 20, LIST_PATH_BYTES = 16 };

/* The live items among the n cells of a collection, and their size as Cassandra computes it. */
typedef struct collection_measure {
    int64_t items, size;
} collection_measure;
collection_measure collection_measure_of(const table *t, const cell *first, uint32_t n,
                                         int64_t now_s, arena *a);

/* The size that Cassandra computes for the same change. Rows that m has twice count twice. */
size_t batch_size_of(const table *t, const mutation *m, arena *a);
