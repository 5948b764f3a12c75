/* build_state.h: how far each materialized view is built, saved in system.ilion_state under the key
 * "index <id>". Earlier releases have such a row for each index too.
 *
 * A state is null (the build has not begun), empty (it is complete) or the builder's position.
 *
 * Thread: worker 0.
 */
#pragma once
#include "coordinator/internal.h"

int co_fn build_state_put(coordinator *c, const uuid *id, bytes state, err_info *err);
int co_fn build_state_get(coordinator *c, arena *a, const uuid *id, bytes *ret, err_info *err);
/* Call it before rows arrive as files, so that the next start rebuilds the view. Logs a failure. */
void co_fn build_state_invalidate(coordinator *c, const uuid *id, const char *name);
