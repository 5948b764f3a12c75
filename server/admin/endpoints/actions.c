/* actions.c: what changes something. */
#include <stdlib.h>

#include "base/real.h"
#include "server/admin/endpoints/handlers.h"
#include "server/listen/listen.h"
#include "server/membership/cluster.h"
#include "server/operations/drain.h"
#include "server/operations/settings.h"

/* ---- flush ---- */

int co_fn admin_flush(admin_request *q)
{
    node *node = q->node;
    table_list tables;
    if (q->n_params == 0)
        return storage_flush(node->storage, NULL, &q->err);
    int r = request_tables(q, &tables);
    for (unsigned i = 0; i < tables.n && r == 0; i++)
        r = storage_flush(node->storage, &tables.p[i]->id, &q->err);
    return r;
}

/* ---- the node's switches: one at a time, each suspends ---- */

static int co_fn switched(admin_request *q, int co_fn (*change)(node *n, err_info *err))
{
    admin *a = q->admin;
    co_lock(a->home, &a->switching);
    int r = change(q->node, &q->err);
    co_unlock(a->home, &a->switching);
    return r;
}

static int check_normal(node *n, err_info *err)
{
    if (node_is_steady(n))
        return 0;
    if (node_is_changing(n))
        return err_set(err, ERR_INVALID, "Node in %s state; wait for status to become normal",
                       node_mode_name(n));
    if (node_get_state(n) == NODE_LEFT || node_get_state(n) == NODE_DECOMMISSIONED)
        return err_set(err, ERR_INVALID, "The node has left the ring; stop it");
    return err_set(err, ERR_INVALID, "The node is drained or stopping; restart it");
}

static int co_fn enable_binary(node *n, err_info *err)
{
    int r = check_normal(n, err);
    return r < 0 || listeners_are_open(n, PORT_NATIVE) ? r : node_listen_native(n, err);
}

static int co_fn disable_binary_at_once(node *n, err_info *err)
{
    (void)err;
    node_stop_native_at_once(n);
    return 0;
}

static int co_fn disable_binary(node *n, err_info *err)
{
    (void)err;
    node_stop_listeners(n, PORT_NATIVE);
    return 0;
}

static int co_fn enable_thrift(node *n, err_info *err)
{
    int r = check_normal(n, err);
    return r < 0 || listeners_are_open(n, PORT_THRIFT) ? r : node_listen_thrift(n, err);
}

static int co_fn enable_gossip(node *n, err_info *err)
{
    int r = check_normal(n, err);
    return r < 0 ? r : cluster_gossip_on(n, err);
}

static int co_fn disable_thrift(node *n, err_info *err)
{
    (void)err;
    node_stop_listeners(n, PORT_THRIFT);
    return 0;
}

int co_fn admin_drain(admin_request *q)
{
    return switched(q, node_drain);
}

int co_fn admin_enable_binary(admin_request *q)
{
    return switched(q, enable_binary);
}

int co_fn admin_disable_binary(admin_request *q)
{
    return switched(q, request_flag(q, "force") ? disable_binary_at_once : disable_binary);
}

int co_fn admin_enable_thrift(admin_request *q)
{
    return switched(q, enable_thrift);
}

int co_fn admin_disable_thrift(admin_request *q)
{
    return switched(q, disable_thrift);
}

int co_fn admin_enable_gossip(admin_request *q)
{
    return switched(q, enable_gossip);
}

int co_fn admin_disable_gossip(admin_request *q)
{
    return switched(q, cluster_gossip_off);
}

int co_fn admin_trace_probability(admin_request *q)
{
    const char *text = request_param(q, "probability");
    char *end = NULL;
    double p = text ? real_scan(text, false, &end) : -1;
    if (!text || end == text || *end || !(p >= 0 && p <= 1))
        return err_set(&q->err, ERR_INVALID,
                       "Trace probability must be a number from 0 to 1, not '%s'",
                       text ? text : "");
    setting_set(q->node, SETTING_TRACE_PROBABILITY, p);
    return 0;
}

/* The answer leaves first (connections.c). */
int co_fn admin_stop_daemon(admin_request *q)
{
    q->stop_process = true;
    return 0;
}
