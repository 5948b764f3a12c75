/* spot_check.h: whether the replicas of a keyspace have the rows from before its last ALTER.
 *
 * A change of replication that moved no data leaves replicas without those rows. The check takes a
 * sample of this node's old rows and asks each other replica for them. It writes nothing, needs no
 * record of the change, and works with replicas of any release. A keyspace that was not altered
 * since its tables were created costs nothing.
 *
 * Thread: worker 0.
 */
#pragma once
#include "coordinator/coordinator.h"

typedef struct spot_count {
    unsigned asked, lacking; /* rows of the sample */
} spot_count;

typedef struct spot_check {
    const ring *ring;
    const schema *schema;
    const keyspace *keyspace;
    const atomic_bool *stop;
    spot_count *counts; /* result: for each endpoint of the ring, in the request's arena */
} spot_check;

/* False: the counts are incomplete, because a replica is down or a read has failed. */
bool co_fn spot_check_run(coordinator *c, request *rq, spot_check *x);
