/* delivery.h: background writes that have to reach every replica, not only a consistency level.
 *
 * Thread: any worker.
 */
#pragma once
#include "coordinator/internal.h"

typedef struct delivery_order {
    const schema *schema; /* has the tables of all mutations */
    const mutation *const *mutations;
    size_t n;
    bool hints;       /* once a quorum has everything, durable hints count for the others */
    bool all_up;      /* send nothing while a replica is down */
    int64_t since_us; /* of the messages (truncations.h) */
} delivery_order;

/* Which replicas have acknowledged each of the mutations. */
typedef enum delivery_reach { REACHED_FEW, REACHED_QUORUM, REACHED_ALL } delivery_reach;

/* Waits for all live replicas, at most for the write timeout. Repeats the write if the ring has
 * changed meanwhile. */
delivery_reach co_fn delivery_write(coordinator *c, request *rq, const delivery_order *o);
