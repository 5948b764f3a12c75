/* repair_sessions.h: which ranges a repair covers, and with which replicas. A pure function of the
 * ring. */
#pragma once
#include "coordinator/placement/token_range.h"
#include "coordinator/repair/repair.h"

/* Ranges with the same replicas. */
typedef struct repair_session {
    uint16_t *others; /* the replicas that take part, besides this node */
    unsigned n_others;
    bool whole;       /* all replicas take part */
    const char *down; /* the address of a replica that is down; NULL: all are up */
    unsigned n_ranges;
    token_range *ranges;
} repair_session;

typedef struct repair_sessions {
    unsigned n, n_ranges;
    repair_session *list;
} repair_sessions;

/* The result is in the request's arena, and is empty if no other node is a replica. ERR_INVALID:
 * the request's tokens do not lie within one range of this node. */
int repair_find_sessions(request *rq, const repair_request *q, const ring *r,
                         const replication *rep, repair_sessions *ret);
/* Returns ERR_INVALID if the request names a data center or a host that the ring lacks, or omits
 * this node. */
int repair_check_names(const repair_request *q, const ring *r, err_info *err);
