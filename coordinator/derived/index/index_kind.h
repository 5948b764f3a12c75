/* index_kind.h: the interface that each kind of secondary index implements.
 *
 * An index is local: each node indexes the rows of which it is a replica, in a table of its own
 * storage (index_def.id). Creating, building, dropping, truncating and restoring that table is the
 * same for all kinds. To add a kind, implement these functions and return it from index_kind_of.
 *
 * Thread: any worker. Results are in the request's arena.
 */
#pragma once
#include "coordinator/internal.h"
#include "model/index/entries.h"

/* A read that names an index. */
typedef struct index_query {
    coordinator *c;
    request *rq;
    const read_command *cmd;
    const table *table;
    const index_def *index;
} index_query;

typedef struct index_kind {
    /* Appends the entries for a mutation of the base table. Writes, streaming and the builder all
     * call it. Must not suspend. Returns false if the request passed its memory limit. NULL:
     * storage keeps the index with the table's SSTables. */
    bool (*derive)(const index_def *ix, const index_source *from, arena *a, mutations *ret);
    /* On a replica: its rows that match now. The index may not be built yet. */
    int co_fn (*read)(const index_query *q, read_result **ret);
    /* On the coordinator, after the replicas' responses differed: corrects their merged rows. */
    int co_fn (*reconcile)(const index_query *q, const read_request *from, read_result *merged);
    /* Did earlier releases derive other entries? Then the index is rebuilt. NULL: no. */
    bool (*has_new_format)(const index_def *ix);
    /* For nodetool rebuild_index, if there is no `derive`. Worker 0. */
    int co_fn (*rebuild)(coordinator *c, const table *t, const index_def *ix, err_info *err);
} index_kind;

extern const index_kind equality_index; /* CREATE INDEX: one partition for each value */
extern const index_kind ordered_index;  /* SASI and SAI: sorted by value, for ranges and LIKE */
extern const index_kind graph_index;    /* SAI on vectors: see coordinator/read/nearest.h */

/* Tells storage which columns of the table have vector indexes. Worker 0. */
void graph_indexes_declare(coordinator *c, const table *t);
