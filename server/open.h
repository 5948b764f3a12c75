/* open.h: puts the modules of a node together, starts them and stops them.
 *
 * The order is node_new, node_start (after preflight_check), node_join, node_stop, node_free. A
 * stop may come at any time after node_new.
 *
 * Owner:  main or a test, which calls node_free after the runtime has ended.
 * Thread: worker 0.
 */
#pragma once
#include "server/admin/admin.h"
#include "server/core/node.h"
#include "server/operations/watchdog.h"

node *node_new(const config *c, env *home, err_info *err);
node *node_free(node *n); /* NULL is fine */

/* Opens the storage, and loads the node's identity and the schema. The management port can then be
 * served. */
int co_fn node_start(node *n, err_info *err);
/* Joins the cluster and listens for clients. With join_ring the node enters the ring first, which
 * includes a bootstrap; without, it only coordinates requests. */
int co_fn node_join(node *n, err_info *err);
/* The first step of a stop. Cancels compactions, streams and cluster-wide operations. A node that
 * is starting or changing its tokens also leaves the cluster, which cancels that. */
void co_fn node_interrupt(node *n);
/* Disconnects the clients, leaves the cluster, makes everything durable and closes it. */
void co_fn node_stop(node *n);
/* The same with a management port, which it frees, and a watchdog. Both may be NULL. */
void co_fn node_shut_down(node *n, admin **port, watchdog *dog);
