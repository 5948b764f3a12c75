/* repair_sessions.h: which ranges a repair is about, and with whom: a pure function of the ring. */
#pragma once
#include "coordinator/repair/repair.h"

typedef struct token_range {
    bytes left, right; /* (left, right], on the ring; equal: all of it */
} token_range;

/* Ranges with the same replicas. */
typedef struct repair_session {
    uint16_t *others; /* that take part; this node does, too */
    unsigned n_others;
    bool whole;       /* these are all replicas */
    const char *down; /* the address of one that is down; NULL: all are up */
    unsigned n_ranges;
    token_range *ranges;
} repair_session;

typedef struct repair_sessions {
    unsigned n, n_ranges;
    repair_session *list;
} repair_sessions;

/* In the request's arena. None: nobody else has a copy. ERR_INVALID: the request leaves out this
 * node, its hosts or data centers do not exist, or its tokens lie in no range that this node has.
 */
int repair_find_sessions(request *rq, const repair_request *q, const ring *r,
                         const replication *rep, repair_sessions *ret);
bool token_range_contains(const token_range *x, const token_range *part);
/* "(a,b]", as nodetool prints it. */
const char *token_range_text(const token_range *x, partitioner p, arena *a);
/* ERR_INVALID: the request names a data center or a host that the ring lacks, or omits this node.
 */
int repair_check_names(const repair_request *q, const ring *r, err_info *err);
