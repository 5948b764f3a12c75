/* recovery.h: the background work that the states of this node's ranges ask for (holdings.h).
 *
 *   fetch.c          pulls incomplete ranges from the other replicas
 *   pull_held.c      pulls them from all members, on request
 *   missed_writes.c  makes a node fetch the writes for which there are no hints
 *   discard.c        deletes or serves the old rows of a range that the node gains
 *   import.c         brings imported rows to the replicas that a ring change adds
 *   leftovers.c      finds out which kept ranges have rows
 *   lost_rows.c      shares the record of lost rows with the other members
 *   cleanup.h        deletes leftovers
 *   heal.h           makes the damaged ranges of a corrupt SSTable incomplete
 *
 * None of them sends leftovers to another node. None waits for a replica that is up, so recovery
 * cannot wait for itself.
 *
 * Thread: worker 0. Suspend: functions marked co_fn.
 */
#pragma once
#include "coordinator/holdings/holdings.h"

struct import_event;
struct message;
struct rebuild_scope;

struct recovery *recovery_new(const coordinator_options *o);
struct recovery *recovery_free(struct recovery *x); /* returns NULL */
/* Starts the work as background tasks of the coordinator. */
void recovery_start(coordinator *c);
/* Call it after those tasks were cancelled. Interrupts the deletions of rows, and waits for them to
 * end. */
void co_fn recovery_stop(coordinator *c);

/* Deletes or accepts this node's old rows in the ranges that it gains in a ring change. Call it
 * before streaming them. Returns 1 if rows were deleted, now or earlier; writes that the change has
 * already sent here may then be gone too. ERR_CANCELLED: the change has ended, or a replica must
 * return first. */
int co_fn recovery_prepare_stream(coordinator *c, uint64_t change, err_info *err);
/* Whether the node is now deciding on, or deleting, its old rows in ranges that it has gained. */
bool recovery_is_discarding(const coordinator *c);

/* Pulls the ranges that are incomplete for these causes from every member that has rows there,
 * including leftovers. That could revive deleted rows, so use it only for a rebuild, or for a
 * keyspace that was just empty. */
int co_fn recovery_pull_held(coordinator *c, const struct rebuild_scope *scope, unsigned causes,
                             err_info *err);

/* Call these before and after SSTables are imported into a table. During a ring change,
 * recovery_end_import returns when the new replicas have the imported rows. */
void co_fn recovery_begin_import(coordinator *c, struct import_event *e);
void co_fn recovery_end_import(coordinator *c, struct import_event *e);

/* Handles WRITES_MISSED, by which a coordinator reports writes that this node has missed and that
 * have no hints. */
int co_fn recovery_handle_missed_writes(void *arg, request *rq, const struct message *q,
                                        buf *reply);

/* Removes the tables' entries from the record of lost rows, on this node and on the members that
 * are up. */
int co_fn recovery_accept_losses(coordinator *c, table_list tables, err_info *err);
/* Passes this node's record of lost rows to the members that are up. Call it before the node leaves
 * the ring. */
int co_fn recovery_hand_over_losses(coordinator *c, err_info *err);
/* Handles ROWS_LOST, by which another member adds or removes entries in this node's record of lost
 * rows. */
int co_fn recovery_handle_lost_rows(void *arg, request *rq, const struct message *q, buf *reply);

/* Whether the node has found leftover rows of the keyspace that it keeps because their owners may
 * lack them (RANGE_KEPT). */
bool recovery_keeps_rows(const coordinator *c, const char *keyspace);
/* Returns ERR_INVALID if this node has the only copies of rows that a peer has yet to fetch with a
 * rebuild. */
int co_fn recovery_check_leaving(coordinator *c, err_info *err);
