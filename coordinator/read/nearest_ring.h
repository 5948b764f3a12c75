/* nearest_ring.h: asks the ring for the candidates of a vector search.
 *
 * A search costs a node about the same for one token range as for all. So every node gets the same
 * command and searches all its rows, and its response counts for each range of which it is a
 * replica. The coordinator asks as few nodes as satisfy the consistency level everywhere, and
 * further ones when a node fails or is slow. Rows that a node no longer owns are only stale
 * candidates.
 *
 * Thread: any worker. Results are in the request's arena.
 */
#pragma once
#include "coordinator/internal.h"
#include "model/read/nearest.h"

typedef struct ring_cover {
    ring *ring; /* the caller holds a reference */
    consistency cl;
    unsigned n;
    replica_plan *plans; /* of the token ranges that the command touches */
    bool *suspect;       /* by endpoint: it has been slow, or has failed */
} ring_cover;

/* Fills in the plans. Can fail with ERR_UNAVAILABLE. */
int ring_cover_plan(ring_cover *cover, request *rq, const keyspace *ks, const read_command *cmd);
/* Does this node satisfy the consistency level by itself? */
bool ring_cover_is_local(const ring_cover *cover);

typedef struct ring_candidates {
    candidates all; /* the best first; a row may be listed by several replicas */
    bool more;      /* a replica has reached the limit */
    float bound;    /* the candidates that it left out have at most this score */
} ring_candidates;

/* Fails with ERR_READ_TIMEOUT at the request's deadline, or with ERR_READ_FAILURE. */
int co_fn ring_cover_search(coordinator *c, request *rq, ring_cover *cover,
                            const nearest_command *cmd, ring_candidates *ret);
