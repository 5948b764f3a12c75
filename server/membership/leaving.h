/* leaving.h: nodetool decommission, removenode, assassinate and move.
 *
 * Each of them except assassinate is one topology change (membership.h). It is refused while
 * another change runs, and leaves the ring unchanged if it fails. Decommissions are the exception:
 * they share a change, or wait for each other.
 *
 * Thread: worker 0. Suspend: functions marked co_fn.
 */
#pragma once
#include "server/core/node.h"

/* Call it before the shadow round. */
int co_fn leaving_load_admission(node *n, err_info *err);
/* Checks, after the shadow round, that this node may be in the ring. ERR_INVALID: it was
 * decommissioned or removed, and cassandra.override_decommission is not set. */
int co_fn leaving_check_rejoin(node *n, err_info *err);
/* Sets and returns that error. `how` is a word such as "decommissioned". */
int leaving_refuse_rejoin(const char *how, err_info *err);

/* Streams this node's ranges and hints to the other nodes. The process then keeps running, but
 * serves no clients. With `force`, it proceeds even if a keyspace's replication factor exceeds the
 * remaining nodes. */
int co_fn leaving_decommission(node *n, bool force, err_info *err);
/* Removes a dead node. */
int co_fn leaving_remove(node *n, const char *host_id, err_info *err);
/* Completes the current removal without waiting for streaming. */
int co_fn leaving_force_removal(node *n, err_info *err);
/* Returns the text "RemovalStatus: ...", allocated in the arena. */
const char *leaving_removal_status(node *n, arena *a);
/* Removes a dead node at once, without streaming. */
int co_fn leaving_assassinate(node *n, const char *address, err_info *err);
/* Moves a node that has a single token to another token, given as text. */
int co_fn leaving_move(node *n, const char *token, err_info *err);

/* ERR_INVALID while the node is starting, only a coordinator, drained or stopping. */
int leaving_check_in_ring(const node *n, err_info *err);
