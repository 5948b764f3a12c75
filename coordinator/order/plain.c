#include "coordinator/order/plain.h"

#include "coordinator/admit/admit.h"
#include "coordinator/request/writes.h"

/* The log rows share the write's messages, so the limit of one request applies to both. */
int co_fn plain_write_captured(coordinator *c, request *rq, const write_request *given,
                               const decided_write *decided)
{
    write_request w = *given;
    int r = plan_check_write(w.cl, rq->err);
    if (r == 0)
        r = capture_changes(c, rq, &w, w.cl);
    if (r == 0 && w.log) {
        write_request all = write_with_log(&w, rq->arena);
        r = admit_size(c, rq, all.mutations, all.n);
    }
    if (r == 0)
        r = replicate(c, rq, &w, decided);
    return r < 0 ? r : capture_confirm(c, rq, &w, w.cl);
}
