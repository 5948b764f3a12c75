/* pending.h: keeps quorum reads monotonic while the ring changes.
 *
 * A failed write may have reached the replicas that answer a read, but not a pending replica that
 * had already streamed its range. A read in the other placement would then miss what an earlier
 * read has returned. So a read prefers the replicas that are in both placements. If the replicas
 * that answered are not a quorum of the other placement, the read writes its result to that
 * placement before it returns. A pending replica that does not answer fails the read only if a
 * quorum could lack the result. So at replication factor 2, the replica that stays is enough.
 *
 * A scan writes its result only if its replicas differed, because it would otherwise copy every
 * row.
 *
 * Thread: any worker.
 */
#pragma once
#include "coordinator/read/read.h"

/* Whether a read must take pending replicas into account, as described above. */
static inline bool read_has_pending(const replica_plan *p)
{
    return p->ring->other && p->cl != CL_ONE && p->cl != CL_LOCAL_ONE &&
           !consistency_is_serial(p->cl);
}

/* Within each data center, moves the replicas that are in both placements to the front. */
void pending_prefer_staying(request *rq, const replicated_read *q, uint16_t *order, unsigned n);

typedef struct answered_read {
    const replicated_read *read;
    const read_result *result;
    const uint16_t *replicas; /* the replicas that have the result */
    unsigned n;
    int64_t deadline;
} answered_read;
/* Returns ERR_READ_TIMEOUT if too few replicas of the other placement have the result. */
int co_fn pending_store_result(coordinator *c, request *rq, const answered_read *a);
