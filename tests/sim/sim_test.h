/* sim_test.h: one run of the simulation: a seed, a workload and its report.
 *
 * Each run has a process of its own (runner/). To add a workload, list it in workloads.def.
 */
#pragma once
#include "runtime/sim/sim.h"

typedef struct sim_report {
    /* A workload that can be shrunk consists of up to 64 parts, and sets a bit for each. */
    uint64_t parts;
    uint64_t omitted; /* the parts that it must leave out; set by the runner */

    char failure[1200]; /* "": it holds */
    /* What known-failures.txt matches: one word for the failure, and words for what preceded it. */
    char symptom[32], circumstances[400];
    uint64_t operations, acknowledged, faults;
    uint64_t checks, excused; /* of those workloads that count them; the latter were skipped */
} sim_report;

typedef struct workload {
    const char *name, *what;
    void co_fn (*run)(sim *s, uint64_t seed, sim_report *report);
    uint64_t turns_max; /* of its nodes, if it needs more than others */
} workload;

#define WORKLOAD(name) extern const workload workload_##name;
#include "tests/sim/workloads.def"
#undef WORKLOAD

/* Workloads that try every disk operation try one in so many: ILION_SIM_STRIDE, or 1. */
unsigned sim_stride(void);
/* Only the first failure is kept. */
void report_failure(sim_report *r, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void report_circumstance(sim_report *r, const char *word);
bool report_has_circumstance(const sim_report *r, const char *word);
