#include "coordinator/cluster/features.h"

#include "coordinator/internal.h"

bool coordinator_has_feature(coordinator *c, env *e, release_feature f)
{
    ring *r = coordinator_ring(c, e);
    bool all = ring_has_feature(r, f);
    ring_unref(r);
    return all;
}

int coordinator_require_feature(coordinator *c, request *rq, release_feature f)
{
    ring *r = coordinator_ring(c, rq->env);
    const endpoint *earlier = ring_find_without_feature(r, f);
    int code = earlier ? err_set(rq->err, ERR_NOT_SUPPORTED,
                                 "%s require all nodes to be upgraded: /%s runs an earlier release",
                                 release_feature_text(f), earlier->address)
                       : 0;
    ring_unref(r);
    return code;
}
