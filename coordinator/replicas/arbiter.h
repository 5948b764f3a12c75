/* arbiter.h: this node as the arbiter of contended partitions, whose proposers take turns
 * (paxos/turns.h).
 *
 * Owner:  one array of arbiters for each node. Thread: any worker.
 */
#pragma once
#include "coordinator/internal.h"
#include "gossip/messaging.h"

enum {
    TURN_SLOTS = 256, /* partitions that share a slot take turns with each other too */
    TURN_LEASE_MAX_US = 5000000
};

struct arbiter *arbiters_new(void); /* release them with free() */
/* The handler of PAXOS_TURN. ERR_OVERLOADED: others held the turn for too long. */
int co_fn turn_handle(void *arg, request *rq, const message *q, buf *reply);
