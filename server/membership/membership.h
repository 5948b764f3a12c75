/* membership.h: topology changes, which run one at a time (transition.h).
 *
 * The node that requests a change leads it; membership_change() runs all of its steps. Nodes that
 * ask to join, or to leave, at about the same time become its companions and wait. The other
 * nodes vote, acknowledge each step, and stream the ranges that they gain when the leader asks. If
 * the leader dies, another node ends the change: it cancels one that was still streaming, and
 * completes one that had switched reads.
 *
 * No command requests a change of replication. It follows from the schema (replication_changes.c),
 * or for system_auth from the ring (auth_follower.c).
 *
 * Owner: the node's cluster, from cluster_open to cluster_close.
 * Thread: worker 0. Suspend: functions marked co_fn.
 */
#pragma once
#include "gossip/transition.h"
#include "server/core/node.h"

typedef struct membership membership;

/* Sets the handlers of its verbs. */
membership *membership_new(node *n);
membership *membership_free(membership *m); /* NULL is fine; returns NULL */
/* Loads the acceptor state that the previous run saved. */
int co_fn membership_load(membership *m, err_info *err);
/* Starts to watch the schema for changes of replication. Call it when the node has announced
 * itself. */
void membership_start(membership *m);
/* Whether this node leads a change, or waits to. That ends after cluster_leave. NULL is fine. */
bool membership_is_busy(const membership *m);
bool membership_is_leading(const membership *m);
/* Called for each new ring. Learns a newer record, and watches the leader of a running change. */
void membership_see_ring(membership *m, const ring *r);

/* What this node is ready to do. Another node's change may take it along as a companion. */
typedef enum intent { INTENT_NONE, INTENT_JOIN, INTENT_LEAVE, INTENT_LEAVE_FORCED } intent;
/* Gossips the intent. Until it is withdrawn, the node calls membership_change again and again, and
 * its tokens must not change. */
void membership_set_intent(membership *m, intent what);
intent membership_intent_of(const member *peer);
/* ERR_INVALID: too few nodes would remain if this node left now. */
int membership_check_leaving(const membership *m, bool force, err_info *err);

/* Leads a change from its first step to its last, or waits for the one that has this node as a
 * companion. The caller sets kind, new_host, old_host, from and to. The removal of a dead node
 * cancels a change that cannot continue without that node's rows.
 *
 * ERR_EXISTS: another change is running or started first, or this one has lost a companion.
 *
 * Other errors before the change begins: ERR_INVALID, the change is not possible any more;
 * ERR_UNAVAILABLE, too few nodes answer, a join needs replicas that are down, or another operation
 * excludes it (coordinator/cluster/operations.def).
 *
 * Later errors, which leave the ring unchanged: ERR_UNAVAILABLE, a node that must stream is down;
 * ERR_CANCELLED, this node is stopping or another node has ended the change; errors of streaming.
 */
int co_fn membership_change(membership *m, const transition *change, err_info *err);
/* Waits for the changes of replication that come before such a change, as membership_change does.
 */
void co_fn membership_yield_to_replication(membership *m, const transition *change);
/* ERR_UNAVAILABLE: the keyspace waits for a change of replication that cannot begin, or has failed.
 */
int membership_check_replication(const membership *m, const keyspace *ks, err_info *err);
/* Waits until the replication that a keyspace (NULL: every one) has in the schema is in force.
 * ERR_UNAVAILABLE: that needs nodes that are down, or its change has failed. ERR_CANCELLED. */
int co_fn membership_await_replication(membership *m, const char *keyspace, err_info *err);
/* Whether system_auth is about to follow the ring. False after a failed attempt, for which no
 * command should wait. */
bool membership_roles_are_due(const membership *m);
/* Waits until system_auth has followed the ring, so that a node that serves clients has its share
 * of the roles. It gives up if that fails, needs a node that is down, or takes long. */
void co_fn membership_await_roles(membership *m);
/* Completes a running removal without waiting for streaming. This node must be its leader, or the
 * leader must be dead. */
int co_fn membership_force(membership *m, err_info *err);
/* Before the coordinator gets a ring: updates the record of this node's ranges. Returns false if
 * the node has yet to learn the ring's change. */
bool missed_ranges_see_ring(membership *m, ring *r);
/* For a dead host that is removed or replaced: logs the keyspaces in which one of its ranges has no
 * live replica. Their streams have no source, and may end without an error. */
void membership_log_lost_rows(const membership *m, const uuid *host);
/* The newest record that this node knows. */
const transition *membership_newest(const membership *m);
/* A message that says what this node's change is waiting for, also between the attempts of a join;
 * "" if there is none. */
const char *membership_progress(const membership *m);
/* Describes the change that this node wants to begin, such as "/10.0.0.4 joins", while
 * membership_progress says why it cannot begin. Otherwise returns NULL. A change of replication is
 * not described. */
const char *membership_waiting_change(const membership *m);
/* Makes membership_progress return the error's text, until the change advances or ends. */
void membership_note_wait(membership *m, const err_info *why);
/* How much the receivers of that change have streamed, and how much they must stream in total. Both
 * are 0 while that is not known. */
typedef struct stream_share {
    uint64_t done, total;
} stream_share;
stream_share membership_streamed(const membership *m);
