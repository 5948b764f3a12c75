/* retry_policy.h: when a read that still waits for a replica asks one more, as the table option
 * speculative_retry says it: "99p" (or "99PERCENTILE") of the time that such reads take, "50ms",
 * "ALWAYS", "NONE" (or "NEVER"), "MIN(99p,50ms)", "MAX(99p,50ms)".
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
    retry_threshold first, second; /* second: of MIN and MAX, else the same as first */
    bool greater;                  /* MAX */
} retry_policy;

/* False: it is none of these. */
bool retry_policy_parse(const char *text, retry_policy *ret);
/* How long to wait; `us`: what reads took. INT64_MAX: for ever, also where nothing is known yet. */
int64_t retry_policy_wait_us(const retry_policy *p, const estimated_histogram *us);
