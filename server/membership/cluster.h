/* cluster.h: the node's part in its cluster: messaging, gossip, and what follows from their news.
 *
 * Worker 0 only. Life: cluster_open (identity is known, nothing is sent), cluster_join (schema is
 * loaded), cluster_leave (others stop sending), cluster_silence (only management requests
 * come, and none if the node is stopping), cluster_close. Each of the last three does nothing when
 * there is nothing to do.
 */
#pragma once
#include "server/node.h"

/* self is copied. ERR_CONFIG. */
int cluster_open(node *n, const endpoint *self, err_info *err);
/* Listens on the storage port, asks the seeds who is there, announces this node. A node whose only
 * seed is itself waits for nobody. ERR_ADDRESS_IN_USE, ERR_TIMEOUT (no seed answered a node that
 * was never in the ring), ERR_EXISTS. A node that is new in a ring with data takes over its ranges
 * first (bootstrap.h): ERR_CANCELLED when it is stopped meanwhile. Without join_ring it stays out
 * of the ring, and only learns the ring and the schema. */
int co_fn cluster_join(node *n, err_info *err);
/* Enters the ring after a cluster_join without join_ring. After an error it is still outside. */
int co_fn cluster_enter_ring(node *n, err_info *err);
void co_fn cluster_leave(node *n);
void co_fn cluster_silence(node *n);
void co_fn cluster_close(node *n);

/* Is it on the disk who is in the ring? If not, it will be soon. */
bool cluster_keeps_peers(node *n);
/* Does every live node have the same schema as this one? If not, it is asked for. */
bool cluster_agrees_on_schema(node *n);

/* nodetool disablegossip, enablegossip: others take this node for down, and up again. */
int co_fn cluster_gossip_off(node *n, err_info *err);
int co_fn cluster_gossip_on(node *n, err_info *err);

/* Makes a cluster_join that waits for the seeds return ERR_CANCELLED. */
void co_fn cluster_stop_asking_seeds(node *n);
/* Allows the new SSTable format once the node has started and all nodes are upgraded. */
void cluster_check_format(node *n);
