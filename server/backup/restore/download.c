#include "server/backup/restore/download.h"

int co_fn restore_download(restore_plan *p)
{
    buf args = {0};
    restore_order_encode(&p->order, &args);
    return job_run_step(p->job, STEP_FETCH, &args);
}
