/* leaving.h: how nodes leave the ring, or their place in it: nodetool decommission, removenode,
 * assassinate and move.
 *
 * Each is one change of the ring (membership.h): refused while another one runs, and all is as
 * before when it fails.
 *
 * Thread:  worker 0. Suspend: all but leaving_check_rejoin.
 */
#pragma once
#include "server/core/node.h"

/* When the seeds have told who is there: may this node be in the ring? ERR_INVALID: it has left it,
 * or was removed, and nobody said cassandra.override_decommission. */
int co_fn leaving_check_rejoin(node *n, err_info *err);

/* Hands its ranges and hints to the others; afterwards it runs, but serves nobody. force: also if
 * some keyspace wants more copies than nodes are left. */
int co_fn leaving_decommission(node *n, bool force, err_info *err);
/* Another node, that is dead, by its host id. */
int co_fn leaving_remove(node *n, const char *host_id, err_info *err);
/* Ends the removal that was begun last, without waiting for those who take over. */
int co_fn leaving_force_removal(node *n, err_info *err);
/* "RemovalStatus: ..." in the arena. */
const char *leaving_removal_status(node *n, arena *a);
/* Forgets a dead node at once; nobody takes anything over. */
int co_fn leaving_assassinate(node *n, const char *address, err_info *err);
/* To another token, which is text; only a node with one token. */
int co_fn leaving_move(node *n, const char *token, err_info *err);

/* ERR_INVALID while the node is starting, only a coordinator, drained or stopping. */
int leaving_check_in_ring(const node *n, err_info *err);
