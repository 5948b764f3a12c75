/* topology_file.h: rereads cassandra-topology.properties periodically, for PropertyFileSnitch.
 *
 * Every node gossips its own data center and rack, so only this node's line matters. A running node
 * keeps its location, because its replicas depend on it, and logs a warning if the line changes.
 *
 * Thread: worker 0.
 */
#pragma once
#include "server/core/node.h"

typedef struct topology_file topology_file;

topology_file *topology_file_new(node *n);
topology_file *topology_file_free(topology_file *f);
/* Watches while the node is in the cluster. Does nothing with another snitch. */
void topology_file_watch(topology_file *f);
/* Call it when the node has left the cluster. The watch stays busy until its coroutine ends. */
void topology_file_unwatch(topology_file *f);
bool topology_file_is_busy(const topology_file *f);
