/* recovery.h: the background work that the states of this node's ranges ask for (holdings.h).
 *
 *   fetch.c      pulls incomplete ranges from the other replicas
 *   hand_over.c  pushes leftovers to their owners
 *   discard.c    deletes the leftovers that must not become visible in a range that the node gains
 *   cleanup.h    deletes the leftovers that their owners have
 *   heal.h       makes the damaged ranges of a corrupt SSTable incomplete
 *
 * None of them waits for a replica that is up, so recovery cannot wait for itself.
 *
 * Thread: worker 0. Suspend: functions marked co_fn.
 */
#pragma once
#include "coordinator/holdings/holdings.h"

struct recovery *recovery_new(const coordinator_options *o);
struct recovery *recovery_free(struct recovery *x); /* returns NULL */
/* Starts the work as background tasks of the coordinator. */
void recovery_start(coordinator *c);
/* Call it after those tasks were cancelled. Interrupts the deletions of rows, and waits for them to
 * end. */
void co_fn recovery_stop(coordinator *c);

/* Before this node streams the ranges that it gains in a change: deletes what it has there, unless
 * the owners may lack it. Returns 1 if that has deleted rows, now or earlier. Writes that the
 * change has already sent here may then be gone too. ERR_CANCELLED: the change has ended. */
int co_fn recovery_prepare_stream(coordinator *c, uint64_t change, err_info *err);
/* Whether the node is deleting such rows. */
bool recovery_is_discarding(const coordinator *c);
/* Hands over what this node can while the ring changes: the last copies of a dead node's rows, or
 * all leftovers before it leaves. ERR_UNAVAILABLE: an owner is down. */
int co_fn recovery_hand_over(coordinator *c, unsigned states, err_info *err);
/* Returns ERR_INVALID if this node has the only copies of rows that a peer has yet to fetch with a
 * rebuild. */
int co_fn recovery_check_leaving(coordinator *c, err_info *err);
/* Returns NULL unless the node is about to hand over rows of the keyspace. Otherwise returns the
 * error of the last hand-over, which says why it has not done so yet. */
const err_info *recovery_awaits_hand_over(const coordinator *c, const keyspace *ks);
