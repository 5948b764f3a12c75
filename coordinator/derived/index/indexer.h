/* indexer.h: an index of the schema, and a search of it, as storage needs them.
 *
 * A term is the byte-comparable form of a value after analysis, cut by index_term.
 *
 * Thread: any.
 */
#pragma once
#include "model/index/entries.h"
#include "model/key.h"
#include "storage/index/index.h"

typedef struct table_indexer {
    indexer base;
    partitioner partitioner;
    const table *table;
    const index_def *index;
    struct schema_memory *memory; /* a reference; NULL: the caller holds the schema */
} table_indexer;

/* Whether the index has terms files. Other indexes have vector graphs, or this node cannot serve
 * them. */
bool index_has_terms(const index_def *ix);
uint64_t index_number(const index_def *ix); /* storage_index.number */

/* Returns an indexer that borrows the definitions. It must not be given to storage_set_indexers. */
table_indexer table_indexer_of(partitioner p, const table *t, const index_def *ix);
/* Returns an indexer that keeps the definitions alive. Release it with storage_index_unref. */
indexer *table_indexer_new(partitioner p, const schema *s, const table *t, const index_def *ix);

/* The terms of which a matching row has at least one. The result borrows x and s. */
term_search table_indexer_search(const table_indexer *x, const index_search *s, arena *a);
