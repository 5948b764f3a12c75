/* features.h: refuses what earlier releases would not understand while one of them is in the ring.
 *
 * Thread:  any worker. Does not suspend and sends nothing.
 */
#pragma once

#include "coordinator/coordinator.h"

/* Do all members of the ring, up or down, run 0.4.0 or later? */
bool coordinator_is_upgraded(coordinator *c, env *e);
/* ERR_NOT_SUPPORTED if not. `features` is a plural noun that starts the message, such as "Vector
 * columns". */
int coordinator_require_upgraded(coordinator *c, request *rq, const char *features);

/* The same for what release 0.3.0 introduced. */
bool coordinator_runs_0_3(coordinator *c, env *e);
int coordinator_require_0_3(coordinator *c, request *rq, const char *features);

/* Do all members run release 0.5.0 or later? */
bool coordinator_runs_0_5(coordinator *c, env *e);
