/* vector_scan.h: reads the indexed vectors of one memtable or SSTable in key order.
 *
 * Deletions and expiry are ignored: the search's caller checks each row.
 *
 * Owner:   embeds; vector_scan_done frees.
 * Thread:  one at a time.
 * Errors:  those of scan.h.
 * Suspend: vector_scan_seek and vector_scan_next.
 */
#pragma once
#include "storage/read/scan.h"
#include "storage/vector/vector.h"

typedef struct vector_scan {
    scan scan; /* the caller adds the source, and reads `valid` and `key` */
    vector_index index;
    arena arena, row_arena;
    bool has_vector; /* the current entry has one that the index accepts */
    float *vector;
} vector_scan;

void vector_scan_init(vector_scan *v, partitioner p, const vector_index *index);
/* Opens a background scan of a whole SSTable. */
void vector_scan_init_file(vector_scan *v, partitioner p, const vector_index *index, sstable *t);
void vector_scan_done(vector_scan *v);
int co_fn vector_scan_seek(vector_scan *v, bytes key, err_info *err);
/* Moves to the next entry, whether it has a vector or not. */
int co_fn vector_scan_next(vector_scan *v, err_info *err);
