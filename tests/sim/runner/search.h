/* search.h: runs many seeds of a workload side by side, and reports those that fail.
 *
 * Every tenth seed runs twice, and must leave the same trace.
 */
#pragma once
#include "tests/sim/runner/known.h"
#include "tests/sim/runner/trial.h"

typedef struct search {
    const workload *workload;
    vec(trial) listed;     /* these run first */
    uint64_t first, count; /* of the other seeds */
    /* Not 0: it starts seeds for so long, shrinks one failure of each symptom, and lists the rare
     * paths that it never reached. */
    int64_t seconds;
    unsigned jobs;
    known_failures known;
    const known_failure *goal; /* it ends at the first such failure, and shrinks that */
} search;

/* False: a failure is not known, or the goal was not found. */
bool search_run(search *s);
