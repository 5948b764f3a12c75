#include "server/operations/drain.h"

#include "server/listen/listen.h"
#include "server/membership/cluster.h"
#include "server/observe/audit/audit.h"
#include "server/observe/tracing.h"
#include "storage/storage.h"

int co_fn node_drain(node *n, err_info *err)
{
    node_state state = node_get_state(n);
    node_state first = node_is_in_cluster(n) ? NODE_DRAIN_CLIENTS : NODE_DRAINING;
    if (state == NODE_DRAINED)
        return 0;
    if (!lifecycle_allows(state, first))
        return err_set(err, ERR_INVALID, "The node is already draining or stopping");
    node_enter(n, first);
    log_info(n->home->log, "DRAINING: starting drain process");
    node_stop_listeners(n, PORTS_ALL);
    audit_flush(n->audit);
    tracing_finish(n);
    cluster_leave(n);
    cluster_stop_messaging(n);
    int r = storage_drain(n->storage, err);
    node_advance(n, NODE_DRAINING, r == 0 ? NODE_DRAINED : NODE_DRAIN_FAILED);
    if (r == 0)
        log_info(n->home->log, "DRAINED");
    return r;
}
