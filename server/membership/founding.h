/* founding.h: what a node does when it meets a ring that was founded separately (gossip.h).
 *
 * If its own ring has no history, it has founded that by mistake. It then restarts as a new node,
 * and joins the other ring. Otherwise the two stay apart, and it reports that.
 *
 * Thread: worker 0. Suspend: functions marked co_fn.
 */
#pragma once
#include "server/core/node.h"

/* Loads the address of the ring that an earlier start has met. Call it before gossip opens. */
int co_fn founding_load(node *n, err_info *err);
/* For a new node that has asked its seeds. If they know a member, no later start founds a ring. */
int co_fn founding_note_members(node *n, err_info *err);
/* False if may_found_cluster is off, or an earlier start has met the node's cluster. */
bool founding_is_allowed(const node *n);
/* Notifies gossip if this node's schema or roles have a history. A failed read is an error. */
int co_fn founding_check_history(node *n, err_info *err);

/* Takes note of a ring with a history. Returns true if this node must restart to join it, and then
 * explains that in *why. */
bool founding_meet(node *n, const char *peer, err_info *why);
/* Whether founding_meet has asked for a restart. */
bool founding_is_mistaken(const node *n);
/* After such a node has stopped serving: forgets its identity and its default role, unless it has
 * got a history meanwhile. */
void co_fn founding_undo(node *n);

/* Returns the address of a node that this node has met in the last minute and that belongs to
 * another ring with a history, or NULL. */
const char *founding_other_ring(const node *n);
#define FOUNDING_ADVICE                                                                            \
    "If they are meant to be separate clusters, correct their seeds. If one was founded by "       \
    "mistake, copy the rows that you need from it with ilion-migrate, and start its nodes again "  \
    "with empty data and commit log directories."
