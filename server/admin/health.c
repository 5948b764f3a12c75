/* health.c: the health check for load balancers and readiness probes. */
#include "server/admin/internal.h"

/* NULL if the node serves clients. A node that is leaving or moving still does. */
static const char *why_not_serving(const node *n)
{
    static const char *const by_mode[] = {
        [NODE_STARTING] = "The node has not joined the ring",
        [NODE_JOINING] = "The node is joining the ring",
        [NODE_DECOMMISSIONED] = "The node is decommissioned",
        [NODE_DRAINING] = "The node is draining",
        [NODE_DRAINED] = "The node is drained",
        [NODE_STOPPING] = "The node is stopping",
    };
    node_mode mode = n->mode;
    if (n->retired)
        return "The node stopped serving clients after a disk failure";
    if (by_mode[mode])
        return by_mode[mode];
    if (!n->native_running && !n->thrift_running)
        return "The node is not listening for clients";
    return NULL;
}

int co_fn admin_health(admin_request *q)
{
    const char *why = why_not_serving(q->node);
    if (why) {
        q->status = HTTP_STATUS_SERVICE_UNAVAILABLE;
        return err_set(&q->err, ERR_UNAVAILABLE, "%s", why);
    }
    q->json = json_pack("{s:s}", "status", "ok");
    return 0;
}
