/* load.h: bulk loading of mutations that a client has encoded (sstableloader).
 *
 * The mutations take the ordinary write path as an unlogged batch, with their own timestamps.
 * Counter cells hold shards, which replicas merge, so a load can be repeated.
 *
 * Thread: any worker. Errors: as in cql.h.
 */
#pragma once
#include "cql/cql.h"

typedef struct load_request {
    const char *keyspace, *table;
    /* If NULL, the load uses ALL. If too few replicas are up, it falls back to QUORUM and then
     * ONE. */
    const consistency *cl;
    unsigned n;
    const bytes *mutations; /* encoded; of different partitions */
} load_request;

/* Needs MODIFY on the table. Writes nothing unless all mutations are valid. */
int co_fn cql_load(cql *q, request *rq, const load_request *load);
/* The keyspace's partition in each of schema_sources; every role may read these. */
int co_fn cql_read_schema_rows(cql *q, request *rq, const char *keyspace,
                               read_result *ret[SCHEMA_SOURCES]);
