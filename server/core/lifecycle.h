/* lifecycle.h: the state of a node, from its start to its stop.
 *
 * lifecycle.c lists the transitions. Only server/open.c, membership/ and a drain make them; every
 * module may read the state. A drain or a stop can overtake any operation, so an operation that has
 * suspended ends with node_advance.
 *
 * Thread: the state changes on worker 0, which env_await_change notices, and is read on any thread.
 */
#pragma once
#include <stdbool.h>

typedef struct node node;
typedef struct lifecycle lifecycle;

typedef enum node_state {
    NODE_STARTING, /* opens its data and asks the seeds */

    /* In the cluster: the node follows the ring and the schema. */
    NODE_ANNOUNCED,     /* gossips, but is still starting */
    NODE_COORDINATING,  /* serves clients without join_ring, until nodetool join */
    NODE_JOINING,       /* bootstraps */
    NODE_NORMAL,        /* is a member of the ring */
    NODE_MOVING,        /* nodetool move */
    NODE_LEAVING,       /* nodetool decommission */
    NODE_DRAIN_CLIENTS, /* a drain waits for the clients' requests */
    NODE_STOP_CLIENTS,  /* a stop waits for the clients' requests */

    /* Out of the cluster for the rest of the process. */
    NODE_LEFT, /* a decommission waits for background work */
    NODE_DECOMMISSIONED,
    NODE_DRAINING,
    NODE_DRAINED,
    NODE_DRAIN_FAILED, /* the flush failed; the drain can be repeated */
    NODE_STOPPING,
    NODE_STATES
} node_state;

lifecycle *lifecycle_new(void);
lifecycle *lifecycle_free(lifecycle *l);
bool lifecycle_allows(node_state from, node_state to);

node_state node_get_state(const node *n);
/* Asserts that the transition is listed. */
void node_enter(node *n, node_state to);
/* Does nothing and returns false unless the node is still in the state `from`. */
bool node_advance(node *n, node_state from, node_state to);

bool node_is_starting(const node *n);
bool node_is_in_cluster(const node *n);
bool node_is_stopping(const node *n);
/* Whether the node has started, and is neither changing its tokens nor stopping. */
bool node_is_steady(const node *n);
/* Whether the node is starting or changing its tokens, after which it will be steady or gone. */
bool node_is_changing(const node *n);
/* Cassandra's name for the state, as nodetool netstats prints it. */
const char *node_mode_name(const node *n);

/* A failed disk or an expulsion retires a node: it stops gossip and its client listeners. The state
 * does not change, because the operator can still drain or stop it. Returns true the first time.
 * Any thread. */
bool node_mark_retired(node *n);
bool node_is_retired(const node *n);
