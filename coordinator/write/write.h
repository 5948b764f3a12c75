/* write.h: the parts of the write path that other modules use; coordinate_write is its entry point.
 *
 * Thread: any worker.
 */
#pragma once
#include "coordinator/request/errors.h"

/* Sends a write to its replicas. done_here: this node has already applied its share. */
int co_fn write_replicate(coordinator *c, request *rq, const write_request *w, bool done_here);
/* Checks a client's write before it is encoded. ERR_TOO_LARGE. */
int co_fn write_check_size(const coordinator *c, request *rq, const mutation *const *ms, size_t n);
