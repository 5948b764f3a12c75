/* levels.h: puts a client's request under the service level of its role. Both protocols use it.
 *
 * A front end whose user has a level sets request_limit.throttle to a function that calls these two
 * in order. cql_admit decides whether that runs. The management port sets none. Both do nothing
 * for a user without a level.
 *
 * Thread: the request's worker.
 */
#pragma once
#include "server/clients/throttle.h"

/* throttle_request for the level's rate. `how` needs no bucket and no name. */
int co_fn level_await_rate(throttle how, request *rq, const char **ret_warning);
/* Gives the request the level's shares, timeout and workload type. The timeout begins now. */
void level_apply(request *rq);
