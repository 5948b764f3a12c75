/* counter.h: counter updates. One replica, the leader, adds an increment to its own shard of the
 * counter and replicates the result.
 *
 * Thread: any worker.
 */
#pragma once
#include "coordinator/replicate/replicate.h"
#include "gossip/messaging.h"

int co_fn counter_write(coordinator *c, request *rq, const write_request *w);
/* Chooses a leader for a write of one mutation, and waits for that leader. */
int co_fn counter_lead(coordinator *c, request *rq, const write_request *w);
/* Runs on the leader, and applies a write of one mutation. After ERR_NO_SPACE, ERR_OVERLOADED and
 * ERR_REFUSED, nothing was written. */
int co_fn counter_add_here(coordinator *c, request *rq, const write_request *w);
/* Sets and returns ERR_WRITE_TIMEOUT. */
int counter_timeout(coordinator *c, request *rq, const write_request *w);
/* Sets and returns ERR_WRITE_FAILURE, for a leader whose disk is full. */
int counter_fail_for_space(coordinator *c, request *rq, const write_request *w);
/* The handler of COUNTER_MUTATION. */
int co_fn counter_handle(void *arg, request *rq, const message *q, buf *reply);
