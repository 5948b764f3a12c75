/* memtable_codes.h: the one-byte codes of a memtable's vectors, which a search reads in place of
 * the rows.
 *
 * They are the terms of an index that only memtables keep, so they are made by writes and counted
 * as the memtable's memory. Those of overwritten vectors stay.
 *
 * Owner:  a codes_scan embeds, and borrows its memtable and arena.
 * Thread: one at a time for a scan.
 */
#pragma once
#include "storage/memtable/memtable.h"
#include "storage/vector/node.h"

/* Returns a reference. The index must suit node_can_have_codes. */
indexer *codes_indexer_new(const vector_index *index);

enum { CODES_BATCH = 64 };
typedef struct codes_scan {
    memtable *memtable;
    storage_index identity;
    node_format format;
    term_batch batch;
    btree_entry *entries[CODES_BATCH];
    size_t at;
    bool is_incomplete; /* the stripe has rows without codes, because the index came later */
    bytes key;          /* the current row's storage key */
    graph_node *node;   /* its vector, without edges */
} codes_scan;

void codes_scan_init(codes_scan *c, memtable *m, const vector_index *index, arena *a);
/* Goes before the vectors of one stripe, which come in no useful order. */
void codes_scan_enter(codes_scan *c, unsigned stripe);
/* False at the end of the stripe. */
bool codes_scan_next(codes_scan *c);
