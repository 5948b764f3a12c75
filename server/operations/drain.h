/* drain.h: nodetool drain. Worker 0. */
#pragma once
#include "server/core/node.h"

/* Disconnects the clients, leaves the cluster and flushes everything. The node takes no more
 * writes. */
int co_fn node_drain(node *n, err_info *err);
