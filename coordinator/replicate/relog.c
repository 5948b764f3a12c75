/* relog.c: see relog.h. */
#include "coordinator/replicate/relog.h"

#include "coordinator/replicate/replicate.h"
#include "model/cdc/log_row.h"
#include "model/cdc/streams.h"
#include "runtime/rare_path.h"

enum { COPIES_MAX = 4 };

static bool is_late(const write_request *log, int64_t now_us)
{
    for (size_t i = 0; i < log->n; i++)
        if (log->mutations[i]->n_rows && log_time_us(log->mutations[i]) < now_us - CDC_LATE_US)
            return true;
    return false;
}

static int postpone(request *rq, const write_request *log, int64_t time_us, write_request *ret)
{
    const mutation **later = arena_array(rq->arena, const mutation *, log->n);
    for (size_t i = 0; i < log->n; i++)
        if (!(later[i] = log_postpone(log->mutations[i], time_us, rq->arena)))
            return err_set(rq->err, ERR_CORRUPT, "a row of a CDC log is malformed");
    *ret = *log;
    ret->mutations = later;
    return 0;
}

/* The last copies are dated ahead of the clock. Otherwise a write that always takes longer than
 * CDC_LATE_US could never be completed, and its Paxos proposal would block its partition. */
static int64_t lead_us(unsigned copy)
{
    return copy < 2 ? 0 : (int64_t)CDC_LATE_US << (2 * (copy - 2));
}

int co_fn relog_if_late(coordinator *c, request *rq, const write_request *log)
{
    write_request last = *log;
    int r = 0;
    for (unsigned i = 0; r == 0 && is_late(&last, env_now_us(rq->env)); i++) {
        if (i == COPIES_MAX) {
            rq->err->write_type = write_kind_name(log->kind);
            return coordinator_timeout(rq->err, ERR_WRITE_TIMEOUT,
                                       &(answer_count){log->cl, 0, 1, 0});
        }
        REACHED("a late change is written to the CDC log again");
        r = postpone(rq, log, env_now_us(rq->env) + lead_us(i), &last);
        if (r == 0)
            r = replicate(c, rq, &last, &(decided_write){0});
    }
    return r;
}
