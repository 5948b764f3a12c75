/* restart.h: restarts through the management port.
 *
 * A node restarts itself (one_node.c): it stops as on SIGTERM, and main runs the program again in
 * the same process, so no supervisor is needed. It first marks itself as restarting and then asks
 * all others (monitor/readiness.c), so two nodes never both go ahead.
 * GET /safe-to-stop asks the same question for a caller that stops the node by other means.
 * Both kinds of restart then claim the nodes (server/operations/operation.h).
 *
 * In a rolling restart (rolling.c), the node that got the request asks each other node in turn to
 * restart, with the caller's role, and restarts last. It stores the progress, and so completes the
 * run after its own restart.
 *
 * Errors: ERR_EXISTS (status 409) is an obstacle that may pass, such as a node that is down.
 * Thread: worker 0.
 */
#pragma once
#include "server/admin/monitor/monitor.h"
#include "server/operations/operation.h"

/* The addresses of the ring's nodes, in q's arena. This node is the last. A node that waits to
 * join is left out, because it may be waiting for the restart. */
const char **restart_list_nodes(admin_request *q, unsigned *ret_n);
/* Whether this process can restart, and would start with its configuration files as they are now.
 */
int co_fn restart_check_process(admin_request *q);

/* Reads the last rolling restart that this node has led, and continues it if the node has just
 * restarted for it. */
void co_fn rolling_restart_load(admin *a);
