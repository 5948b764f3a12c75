/* plain.h: a write that its timestamps alone order among the others.
 *
 * Thread: any worker.
 */
#pragma once
#include "coordinator/order/capture.h"
#include "coordinator/replicate/replicate.h"

/* The part of plain_write for tables that may have CDC. */
int co_fn plain_write_captured(coordinator *c, request *rq, const write_request *given,
                               const decided_write *decided);

/* Captures the write's changes, and replicates it with them. `decided` is as for replicate. */
static inline int co_fn plain_write(coordinator *c, request *rq, const write_request *w,
                                    const decided_write *decided)
{
    return capture_may_apply(c, rq, w) ? plain_write_captured(c, rq, w, decided)
                                       : replicate(c, rq, w, decided);
}
