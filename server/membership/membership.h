/* membership.h: who is in the ring, and how that changes: one change at a time (transition.h).
 *
 * Whoever wants a change leads it: membership_change() is the whole story. The others vote, hear of
 * each step, and take over what they gain when they are asked. A change whose leader has died is
 * ended by the others: cancelled if it only spread, finished if it was settling.
 *
 * Owner:   the node, from cluster_open to cluster_close.
 * Thread:  worker 0.
 * Suspend: functions marked co_fn.
 */
#pragma once
#include "gossip/transition.h"
#include "server/core/node.h"

typedef struct membership membership;

/* Sets the handlers of its verbs. */
membership *membership_new(node *n);
membership *membership_free(membership *m); /* NULL is fine; returns NULL */
/* What this node knew of changes when it ended. */
int co_fn membership_load(membership *m, err_info *err);
/* After cluster_leave no change goes on here; waits for those that did. */
void co_fn membership_stop(membership *m);
/* A ring with a newer change has come by gossip, or the one that runs may have lost its leader. */
void membership_see_ring(membership *m, const ring *r);

/* Leads it from the first step to the last: kind, come, gone, from and to are given. Before
 * anything has changed: ERR_EXISTS, another one runs, or was faster; ERR_NOT_SUPPORTED, somebody's
 * release does not know of changes; ERR_UNAVAILABLE, too few nodes answer. Later, and then all is
 * as before: ERR_UNAVAILABLE, who is to take something over is down; ERR_CANCELLED, this node stops
 * or somebody else has ended the change; or what taking over has met. The removal of a dead node
 * cancels a change that cannot go on without its rows. */
int co_fn membership_change(membership *m, const transition *what, err_info *err);
/* Ends what another node has left behind when it died, without waiting for those who gain. */
int co_fn membership_force(membership *m, err_info *err);
/* The newest that this node knows of. */
const transition *membership_newest(const membership *m);
/* What the change that this node leads waits for, a sentence; "": nothing, or it leads none. */
const char *membership_progress(const membership *m);
