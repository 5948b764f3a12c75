#include "server/core/lifecycle.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"
#include "server/core/node.h"

struct lifecycle {
    _Atomic node_state state;
    atomic_bool retired;
};

#define TO(state) (1u << NODE_##state)
#define END_IN_CLUSTER (TO(DRAIN_CLIENTS) | TO(STOP_CLIENTS))
#define END_OUTSIDE (TO(DRAINING) | TO(STOPPING))

static const struct {
    const char *mode;
    unsigned next;
} states[NODE_STATES] = {
    [NODE_STARTING] = {"STARTING", TO(ANNOUNCED) | END_OUTSIDE},
    [NODE_ANNOUNCED] = {"STARTING", TO(COORDINATING) | TO(JOINING) | TO(NORMAL) | END_IN_CLUSTER},
    [NODE_COORDINATING] = {"STARTING", TO(JOINING) | END_IN_CLUSTER},
    [NODE_JOINING] = {"JOINING", TO(NORMAL) | TO(COORDINATING) | END_IN_CLUSTER},
    [NODE_NORMAL] = {"NORMAL", TO(MOVING) | TO(LEAVING) | END_IN_CLUSTER},
    [NODE_MOVING] = {"MOVING", TO(NORMAL) | END_IN_CLUSTER},
    [NODE_LEAVING] = {"LEAVING", TO(NORMAL) | TO(LEFT) | END_IN_CLUSTER},
    [NODE_DRAIN_CLIENTS] = {"DRAINING", TO(DRAINING) | TO(STOP_CLIENTS)},
    [NODE_STOP_CLIENTS] = {"DRAINING", TO(STOPPING)},
    [NODE_LEFT] = {"LEAVING", TO(DECOMMISSIONED) | END_OUTSIDE},
    [NODE_DECOMMISSIONED] = {"DECOMMISSIONED", END_OUTSIDE},
    [NODE_DRAINING] = {"DRAINING", TO(DRAINED) | TO(DRAIN_FAILED) | TO(STOPPING)},
    [NODE_DRAINED] = {"DRAINED", TO(STOPPING)},
    [NODE_DRAIN_FAILED] = {"NORMAL", END_OUTSIDE},
    [NODE_STOPPING] = {"DRAINING", 0},
};

lifecycle *lifecycle_new(void)
{
    return xzalloc(sizeof(lifecycle));
}

lifecycle *lifecycle_free(lifecycle *l)
{
    free(l);
    return NULL;
}

bool lifecycle_allows(node_state from, node_state to)
{
    return states[from].next & 1u << to;
}

node_state node_get_state(const node *n)
{
    return n->lifecycle->state;
}

void node_enter(node *n, node_state to)
{
    must_be(n, NODE_MAGIC);
    must(lifecycle_allows(node_get_state(n), to));
    n->lifecycle->state = to;
    env_signal_change(n->home);
}

bool node_advance(node *n, node_state from, node_state to)
{
    must(lifecycle_allows(from, to));
    if (node_get_state(n) != from)
        return false;
    node_enter(n, to);
    return true;
}

bool node_is_starting(const node *n)
{
    return node_get_state(n) <= NODE_ANNOUNCED;
}

bool node_is_in_cluster(const node *n)
{
    node_state s = node_get_state(n);
    return s >= NODE_ANNOUNCED && s <= NODE_STOP_CLIENTS;
}

bool node_is_stopping(const node *n)
{
    node_state s = node_get_state(n);
    return s == NODE_STOP_CLIENTS || s == NODE_STOPPING;
}

bool node_is_steady(const node *n)
{
    node_state s = node_get_state(n);
    return s == NODE_NORMAL || s == NODE_COORDINATING || s == NODE_DRAIN_FAILED;
}

bool node_is_changing(const node *n)
{
    node_state s = node_get_state(n);
    return node_is_starting(n) || s == NODE_JOINING || s == NODE_MOVING || s == NODE_LEAVING;
}

const char *node_mode_name(const node *n)
{
    return states[node_get_state(n)].mode;
}

bool node_mark_retired(node *n)
{
    return !atomic_exchange(&n->lifecycle->retired, true);
}

bool node_is_retired(const node *n)
{
    return n->lifecycle->retired;
}
