/* graph_build.h: writes the graph file of an SSTable, a step at a time.
 *
 * A first pass over the SSTable chooses the format of the nodes. A second pass fills one segment
 * after another; each is linked in memory, written and freed.
 *
 * Owner:  graph_build_free, which removes an unfinished file. The SSTable is borrowed.
 * Thread: a plain stack of any thread, one at a time.
 * Errors: ERR_CORRUPT, ERR_IO, ERR_NO_SPACE; the build cannot go on after one.
 */
#pragma once
#include "base/tally.h"
#include "storage/vector/graph_file.h"

typedef struct graph_build_options {
    env *env;
    partitioner partitioner;
    sstable *sstable;
    vector_index index;
    const char *path;           /* borrowed; the file gets this name when it is complete */
    uint64_t segment_bytes;     /* of memory */
    const atomic_bool *hurried; /* searches wait for the graph (env_give_way) */
    tally *done_bytes;          /* counted up to the SSTable's data_bytes */
} graph_build_options;

uint64_t graph_build_estimate_size(const graph_build_options *o); /* of the file */

typedef struct graph_build graph_build;
graph_build *graph_build_new(const graph_build_options *o);
/* Returns 1 if there is more to do, 0 if the file is complete, or an error. */
int co_fn graph_build_step(graph_build *b, err_info *err);
graph_build *graph_build_free(graph_build *b); /* returns NULL */
