/* topology_file.h: PropertyFileSnitch looks at cassandra-topology.properties again and again.
 *
 * Every node tells the others where it stands, so only its own line is of interest. A running node
 * stays where it is, for its rows lie there; it says so when its line has changed.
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
/* The node has left the cluster. The watch is busy until it has noticed. */
void topology_file_unwatch(topology_file *f);
bool topology_file_is_busy(const topology_file *f);
