/* levels.h: puts a client's request under the service level of its role. Both protocols use it.
 *
 * A front end whose user has a level sets request_limit.throttle to a function that calls
 * level_await_rate and then level_apply. cql_admit decides whether that function runs. The
 * management port sets none. Both functions do nothing for a user without a level.
 *
 * Thread: the request's worker.
 */
#pragma once
#include "server/clients/throttle.h"

/* Calls throttle_request with the rate limit of the user's service level. It fills in the bucket
 * and the name of `how`. */
int co_fn level_await_rate(throttle how, request *rq, const char **ret_warning);
/* Gives the request the level's shares, timeout and workload type. The timeout begins now. */
void level_apply(request *rq);
