/* rate_limiter.h: enforces per_partition_rate_limit before a request reaches any replica.
 *
 * A coordinator counts the requests of each partition in the current second, and refuses those
 * beyond the limit. So that the limit holds for a data center and not for each node, it reports
 * every few requests to the partition's first live replica there, and adopts that node's total.
 * The requests that all nodes have yet to report are at most half the limit.
 *
 * The counts are in a table of fixed size. Partitions that share a slot wear down each other's
 * count, so the busiest keeps it, and a count is never too high.
 *
 * Thread: any worker.
 * Errors: ERR_RATE_LIMITED. A report that fails refuses nothing.
 */
#pragma once
#include "coordinator/internal.h"
#include "gossip/messaging.h"

struct rate_limiter *rate_limiter_new(void); /* release it with free() */

/* Counts one request, if the table has a limit of that kind. */
int co_fn rate_limiter_count(coordinator *c, request *rq, const table *t, bytes key,
                             rate_kind kind);
/* The handler of VERB_PARTITION_RATE. */
int co_fn rate_limiter_handle(void *arg, request *rq, const message *q, buf *reply);
