/* topology_file.h: PropertyFileSnitch looks at cassandra-topology.properties again and again.
 *
 * Every node tells the others where it stands, so only its own line is of interest. A running node
 * stays where it is, for its rows lie there; it says so when its line has changed.
 *
 * Thread: worker 0.
 */
#pragma once
#include "server/node.h"

/* While the node is in the ring. With another snitch: does nothing. */
void topology_file_watch(node *n);
/* The node has left; n->topology_file.running says until when it is needed. */
void topology_file_unwatch(node *n);
