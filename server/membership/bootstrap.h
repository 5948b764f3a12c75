/* bootstrap.h: a new node streams its ranges and then enters the ring.
 *
 * It joins without streaming if there is no data, if it is a seed, if auto_bootstrap is false, or
 * if a member runs a release that cannot stream. Nodes that start together join in one
 * topology change (membership.h), and later ones wait for the next. A node that crashes during its
 * bootstrap resumes it, if it restarts before the other nodes cancel the change.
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

/* Call it after the shadow round. If a seed name resolves to several addresses, they count as seeds
 * only until a ring exists: such a name often lists every node, and seeds do not bootstrap. A node
 * that may not found a ring (founding.h), or replaces a member by its name, does not take itself
 * for a seed. */
bool bootstrap_is_seed(const node *n);

/* A node that enters a ring with tables and does not stream announces that by gossip until it is
 * rebuilt, because its neighbors may hold the only replicas of its rows. */
int co_fn bootstrap_skip(node *n, err_info *err); /* records that the node has joined */
int co_fn bootstrap_load(node *n, err_info *err);
