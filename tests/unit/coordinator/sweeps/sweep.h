/* sweep.h: runs the rest of a scenario once for each fault that its operation can meet.
 *
 * Between sweep_begin and sweep_end, the process forks at the internode messages and disk
 * operations of the nodes. The child causes one fault there, and finishes the scenario. The parent
 * goes on without faults.
 *
 * A message is lost or truncated, a reply becomes an error, or the sender or the receiver stops or
 * dies. A disk operation fails with EIO or ENOSPC, or reads a wrong bit.
 *
 *     PROGRAM [STRIDE [SCENARIO [CASE]]]
 *
 * tries one in STRIDE cases, or in STRIDE * ILION_SIM_STRIDE. With a CASE it prints the logs of
 * that case, or with 0 those of the run without a fault.
 */
#pragma once
#include "proto/internode/internode.h"
#include "tests/unit/coordinator/sweeps/testbed.h"

enum { SWEEP_VERBS_MAX = 8, ALL_DISKS = (1 << MEMBERS) - 1 };

typedef struct sweep_targets {
    verb verbs[SWEEP_VERBS_MAX];
    unsigned disks;   /* a bit for each member */
    const char *path; /* only files whose path contains this; NULL: all */
    /* The nodes answer these verbs as if they did not know them. */
    verb unknown_verbs[SWEEP_VERBS_MAX];
    verb lost_verbs[SWEEP_VERBS_MAX]; /* all their messages are lost */
} sweep_targets;

void sweep_begin(testbed *t, const sweep_targets *targets);
/* Ends the fault too. */
void sweep_end(testbed *t);

/* The main function of a program. The list ends with a scenario without a name. */
int sweep_main(int argc, char **argv, const scenario *scenarios);
