/* Passes other nodes' management requests from the internode port to the management port. */
#include "server/membership/cluster_internal.h"

void cluster_on_management(node *n, management_fn *fn, void *arg)
{
    n->cluster->management.fn = fn;
    n->cluster->management.arg = arg;
}

int management_handle(void *arg, request *rq, const message *q, buf *reply)
{
    const cluster *c = arg;
    return c->management.fn ? c->management.fn(c->management.arg, q, reply, rq->err)
                            : err_set(rq->err, ERR_NOT_SUPPORTED, "the management port is off");
}

static int admit_only_management(void *arg, request *rq, const message *q)
{
    (void)arg;
    return q->verb == VERB_MANAGEMENT
               ? 0
               : err_set(rq->err, ERR_REFUSED, "the node is drained or decommissioned");
}

/* So that the node can report the end of a drain to another node, and be stopped from there. */
void co_fn management_reopen(node *n)
{
    err_info err = {0};
    if (!n->cluster->management.fn || !n->cluster->management.reachable)
        return;
    messaging_guard(n->messaging, admit_only_management, NULL);
    if (messaging_start(n->messaging, &err) < 0)
        log_warn(n->home->log, "Other nodes cannot manage this node any more: %s", err.text);
}
