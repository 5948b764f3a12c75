#include "coordinator/order/plain.h"

#include "coordinator/admit/admit.h"
#include "coordinator/order/capture.h"
#include "coordinator/request/writes.h"

/* The log rows share the write's messages, so the limit of one request applies to both. */
static __attribute__((noinline)) int co_fn write_captured(coordinator *c, request *rq,
                                                          const write_request *given,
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

int co_fn plain_write(coordinator *c, request *rq, const write_request *w,
                      const decided_write *decided)
{
    return capture_may_apply(c, rq, w) ? write_captured(c, rq, w, decided)
                                       : replicate(c, rq, w, decided);
}
