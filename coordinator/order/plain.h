/* plain.h: a write that its timestamps alone order among the others.
 *
 * Thread: any worker.
 */
#pragma once
#include "coordinator/replicate/replicate.h"

/* Captures its changes, and replicates it with them. `decided` is as for replicate. */
int co_fn plain_write(coordinator *c, request *rq, const write_request *w,
                      const decided_write *decided);
