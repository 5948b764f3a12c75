/* health.c: the health check for load balancers and readiness probes. */
#include "server/admin/endpoints/handlers.h"
#include "server/inspect/metrics/figures.h"

/* Answers the health check: "ok" if the node serves clients, and otherwise status 503. A node that
 * has yet to fetch ranges counts as healthy, because it sends their reads to the other replicas. */
int co_fn admin_health(admin_request *q)
{
    const char *why = node_why_not_serving(q->node);
    if (why) {
        q->status = HTTP_STATUS_SERVICE_UNAVAILABLE;
        return err_set(&q->err, ERR_UNAVAILABLE, "%s", why);
    }
    q->json = json_pack("{s:s}", "status", "ok");
    return 0;
}
