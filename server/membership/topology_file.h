/* topology_file.h: rereads cassandra-topology.properties periodically, for PropertyFileSnitch.
 *
 * Every node gossips its own data center and rack, so only this node's line matters. A running node
 * keeps its location, because its replicas depend on it, and logs a warning if the line changes.
 *
 * Thread: worker 0.
 */
#pragma once
#include "server/core/node.h"

/* Watches while the node is in the cluster. Does nothing with another snitch. */
void topology_file_watch(node *n);
