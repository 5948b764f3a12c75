/* bootstrap.h: a new node streams its ranges and then enters the ring.
 *
 * It joins without streaming if there is no data, if auto_bootstrap is false, or if it is a seed
 * and the ring has no history (gossip.h). Nodes that start together join in one topology change
 * (membership.h), and later ones wait for the next. A node that crashes during its bootstrap
 * resumes it, if it restarts before the other nodes cancel the change.
 *
 * Thread: worker 0, between cluster_join and cluster_stop_messaging.
 */
#pragma once
#include "server/core/node.h"

/* The status that the node announces first: JOINING or NORMAL. */
endpoint_status bootstrap_status(const node *n);
/* Call it after the shadow round. Returns false if the node becomes NORMAL at once. */
bool bootstrap_is_needed(node *n);
/* Returns once the node has its data and is NORMAL. ERR_CANCELLED: it is stopping. */
int co_fn bootstrap_run(node *n, err_info *err);

/* Whether this node acts as a seed, which joins a new ring without streaming.
 * Call it after the shadow round. A node does not act as a seed if it has discovered a ring with a
 * history, may not found a ring (founding.h), or replaces a member by its name. If a seed name
 * resolves to several addresses, they count as seeds only until a ring exists, because such a name
 * often lists every node. */
bool bootstrap_is_seed(const node *n);
/* Whether this node may found a cluster: of the seeds, only the first of the list may. */
bool bootstrap_is_founder(const node *n);

/* Makes this node a member without streaming. If the ring has tables or roles, the node announces
 * the skipped streaming by gossip until it is rebuilt, because its neighbors may hold the only
 * replicas of its rows. */
int co_fn bootstrap_skip(node *n, err_info *err); /* records that the node has joined */
int co_fn bootstrap_load(node *n, err_info *err);
