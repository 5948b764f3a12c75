/* graphs.h: vector graphs as a kind of attached file (attached.h).
 *
 * Thread: any.
 */
#pragma once
#include "storage/vector/graph_file.h"

extern const attached_kind graph_kind;

storage_index graphs_identify(const vector_index *index);
/* Returns a reference to the SSTable's graph for the index, or NULL if it has no intact one. */
graph_file *graphs_find(const sstable *of, const vector_index *index);
