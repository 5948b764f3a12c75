/* retry_policy.h: when a read that still waits for a replica queries an additional replica, as set
 * by the table option speculative_retry: "99p" (or "99PERCENTILE") of the time that such reads
 * take, "50ms", "ALWAYS", "NONE" (or "NEVER"), "MIN(99p,50ms)", "MAX(99p,50ms)".
 *
 * Thread: pure functions.
 */
#pragma once
#include "base/estimated_histogram.h"

typedef enum retry_kind { RETRY_NEVER, RETRY_ALWAYS, RETRY_PERCENTILE, RETRY_MS } retry_kind;

typedef struct retry_threshold {
    retry_kind kind;
    double value; /* percent, ms */
} retry_threshold;

typedef struct retry_policy {
    retry_threshold first, second; /* second equals first, except for MIN and MAX */
    bool greater;                  /* true for MAX */
} retry_policy;

/* Returns false if the text has none of the forms above. */
bool retry_policy_parse(const char *text, retry_policy *ret);
/* Returns how long to wait before the retry. `us` holds the latencies of earlier reads. Returns
 * INT64_MAX for no retry, which includes the case that no latencies are known yet. */
int64_t retry_policy_wait_us(const retry_policy *p, const estimated_histogram *us);
