/* surprises.h: the simulator's side of runtime/rare_path.h.
 *
 * A seed enables some of the surprises, each with its own probability. They draw from their own
 * random numbers, so a mark changes no run.
 *
 * Owner:  the process. Thread: one.
 */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "runtime/rare_path.h"

/* All surprises and marks of the program. */
const rare_path *rare_paths_list(size_t *ret_n);
/* Starts counting. The counts are shared with the processes that are forked afterwards. */
void rare_paths_count(void);
/* How often a mark was reached, or a surprise happened. */
uint64_t rare_path_hits(const rare_path *p);

/* Call rare_paths_count before either of these. */
void surprises_start(uint64_t seed);
void surprises_stop(void);
/* Registers fn to be called whenever the simulator forces a rare path (a SURPRISE), on the stack of
 * the code that takes it. fn must not suspend. */
void surprises_watch(void (*fn)(void *arg, const rare_path *p), void *arg);
