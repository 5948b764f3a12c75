/* relog.h: writes late CDC log rows again, so that readers do not miss them.
 *
 * A reader may have passed the cdc$time of rows that took longer than CDC_LATE_US to be stored. So
 * each node that completes a write calls this: its coordinator, a proposer, or the batch log.
 *
 * Thread: any worker.
 */
#pragma once
#include "coordinator/internal.h"

/* Call it after `log`, which has only mutations of CDC logs, has met its consistency level. If they
 * are late, it writes copies with a later cdc$time, until those are in time. Errors: those of
 * replicate; ERR_WRITE_TIMEOUT if the last copies were late too. */
int co_fn relog_if_late(coordinator *c, request *rq, const write_request *log);
