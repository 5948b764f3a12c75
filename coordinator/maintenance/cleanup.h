/* cleanup.h: deleting a table's rows by token range. Worker 0. */
#pragma once
#include "coordinator/coordinator.h"
#include "coordinator/stream/key_ranges.h"

/* What is known about the rows that a cleanup drops. */
typedef struct cleanup_doubt {
    const char *unstreamed_peer; /* the address of a peer that joined without streaming, or NULL */
    key_ranges copied;           /* the ranges whose owners are known to have this node's rows */
} cleanup_doubt;

/* nodetool cleanup: drops the keys of a table of which this node is not a replica; local tables are
 * left alone. Rows that are in doubt get a snapshot. ERR_INVALID: the node has
 * not joined, or ranges are moving. */
int co_fn cleanup_table(coordinator *c, request *rq, const uuid *table, const cleanup_doubt *d);
/* The ranges that a cleanup would drop, in the request's arena. Returns their number, or the same
 * errors. */
int cleanup_foreign_ranges(coordinator *c, request *rq, const uuid *table, const key_range **ret);

/* Returns 1 if the table's SSTables have a key in the ranges. */
int co_fn cleanup_has_keys(coordinator *c, request *rq, const table *t, key_ranges r);
/* Takes a snapshot if they have, whatever auto_snapshot says, and logs it. */
int co_fn cleanup_keep_copy(coordinator *c, request *rq, const table *t, key_ranges r);
