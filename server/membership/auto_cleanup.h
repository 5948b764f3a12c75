/* auto_cleanup.h: removes the rows of ranges that this node has lost, or has failed to gain.
 *
 * It removes the ranges that are COPIED or DOUBTFUL in the ledger (ledger.h), the latter after a
 * snapshot. Other foreign rows may be the only replicas, such as those beside a node that joined
 * without streaming. It pauses during a ring change, and while a node is down.
 *
 * Owner:  the node's cluster. Thread: worker 0.
 */
#pragma once
#include "server/core/node.h"

typedef struct auto_cleanup auto_cleanup;

auto_cleanup *auto_cleanup_new(node *n);
auto_cleanup *auto_cleanup_free(auto_cleanup *c); /* NULL is fine; returns NULL */
/* Does what is due in the background. Call it whenever the ring has changed the ledger. */
void auto_cleanup_start(auto_cleanup *c);
/* Interrupts the work and waits. Call it after cluster_leave. NULL is fine. */
void co_fn auto_cleanup_stop(auto_cleanup *c);
