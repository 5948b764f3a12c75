/* graphs.h: keeps one graph file for each SSTable and vector index of a table.
 *
 * A compaction builds the graphs of its output before it publishes it, so that searches use those
 * of the input until then. One background task builds all other graphs, the smallest first.
 *
 * Thread:  worker 0, where nothing else is said.
 * Suspend: graphs_publish_files.
 */
#pragma once
#include "storage/files/publish.h"
#include "storage/vector/graph_file.h"

struct graphs *graphs_new(void);
void graphs_free_table(storage_table *t);

/* At start: the table's directory has this graph file. */
void graphs_note_file(storage *s, const uuid *table, uint64_t generation, column_id column);
/* After SSTables or indexes have changed: deletes the graphs that are obsolete or damaged, and
 * starts building those that are missing. */
void graphs_update(storage *s);
/* publish_files for a compaction. */
int co_fn graphs_publish_files(storage *s, storage_table *t, const file_change *c, err_info *err);

/* ---- on any worker: graphs_read.c ---- */
uint64_t graphs_count_bytes(storage_table *t); /* on the disk */

/* What a search reads. */
typedef struct graph_set {
    table_version *version;
    graph_file **files; /* [SSTable of the version]; NULL: it has no graph */
} graph_set;
graph_set graphs_begin_search(storage_table *t, const request *rq, const vector_index *index);
/* scanned: entries that were read from the memtable that takes writes. */
void graphs_end_search(storage *s, storage_table *t, graph_set *v, uint64_t scanned);
