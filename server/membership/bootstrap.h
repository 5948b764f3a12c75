/* bootstrap.h: how a node that was never in the ring gets into it: it takes its ranges over first.
 *
 * It joins at once when there is nothing to take over, or it shall not (seeds, auto_bootstrap:
 * false), or somebody in the ring is of a release that cannot give. One change of the ring at a
 * time (membership.h): others wait for their turn. A node that dies before it is in goes on where
 * it stood, if it is back before the others end the change.
 *
 * Thread: worker 0. Between cluster_join and cluster_stop_messaging.
 */
#pragma once
#include "server/core/node.h"

/* What the node announces at first: JOINING or NORMAL. */
endpoint_status bootstrap_status(const node *n);
/* After the shadow round. False: it is NORMAL at once. */
bool bootstrap_is_needed(node *n);
/* Returns once the node has its data and is NORMAL. ERR_CANCELLED: it is stopping. */
int co_fn bootstrap_run(node *n, err_info *err);

/* After the shadow round. One of several addresses of a name is a seed only until a ring exists:
 * such a name often lists every node, and seeds do not bootstrap. */
bool bootstrap_is_seed(const node *n);

/* A node that enters a ring with tables and does not stream announces that by gossip until it is
 * rebuilt, because its neighbors may hold the only replicas of its rows. */
int co_fn bootstrap_skip(node *n, err_info *err); /* records that the node has joined */
int co_fn bootstrap_load(node *n, err_info *err);
int co_fn bootstrap_rebuilt(node *n, err_info *err);
const char *bootstrap_unstreamed_peer(const node *n, arena *a); /* its address, or NULL */
