/* Passes other nodes' management requests from the internode port to the management port. */
#include "server/membership/cluster_internal.h"

typedef struct management_message {
    const cluster *cluster;
    const message *message;
    buf *reply;
    err_info *err;
    int result;
} management_message;

void cluster_on_management(node *n, management_fn *fn, void *arg)
{
    n->cluster->management.fn = fn;
    n->cluster->management.arg = arg;
}

static void handle_at_home(void *arg)
{
    management_message *m = arg;
    const cluster *c = m->cluster;
    m->result = c->management.fn ? c->management.fn(c->management.arg, m->message, m->reply, m->err)
                                 : err_set(m->err, ERR_NOT_SUPPORTED, "the management port is off");
}

int co_fn management_handle(void *arg, request *rq, const message *q, buf *reply)
{
    const node *n = arg;
    management_message m = {n->cluster, q, reply, rq->err};
    env_call(rq->env, n->home, handle_at_home, &m);
    return m.result;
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
