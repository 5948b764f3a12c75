/* trial.h: one run of a workload, in this process or in a child.
 *
 * A crashed node's memory is never freed, and a broken assertion must not end other runs, so a
 * search forks for each.
 */
#pragma once
#include <sys/types.h>

#include "tests/sim/sim_test.h"

/* The seed chooses the workload's plan. Another variant runs that plan with other timing. */
typedef struct trial {
    const workload *workload;
    uint64_t seed, omitted;
    unsigned variant;
} trial;

/* The text is SEED[.VARIANT][-OMITTED], with the omitted parts as a hexadecimal mask. */
enum { TRIAL_TEXT = 64 };
bool trial_parse(const char *text, trial *ret);
const char *trial_format(const trial *t, char ret[TRIAL_TEXT]);

typedef struct outcome {
    uint64_t trace;
    int64_t virtual_us;
    sim_stats stats;
    sim_report report;
} outcome;

typedef enum trial_output {
    OUTPUT_NONE,
    OUTPUT_ERRORS,
    OUTPUT_STORY, /* the lines of sim_say */
    OUTPUT_LOGS,  /* also the nodes' */
    OUTPUT_DEBUG
} trial_output;

void trial_run(const trial *t, trial_output output, outcome *ret);

typedef struct child {
    trial trial;
    trial_output output;
    bool poisons_heap; /* reading uninitialized or freed memory then changes the trace */
    pid_t pid;         /* 0: it is not running */
    outcome *shared;
} child;

void child_start(child *c);
/* Waits for one of them. If it has died, that is the failure in its report. */
child *children_wait(child *all, unsigned n, outcome *ret);
