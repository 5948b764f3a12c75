/* features.h: whether all members of the current ring, up or down, have a feature of
 * gossip/features.def.
 *
 * Thread: any worker. Does not suspend and sends nothing.
 */
#pragma once
#include "coordinator/coordinator.h"
#include "gossip/releases.h"

bool coordinator_has_feature(coordinator *c, env *e, release_feature f);
/* ERR_NOT_SUPPORTED, which names the feature and a node that lacks it. */
int coordinator_require_feature(coordinator *c, request *rq, release_feature f);
