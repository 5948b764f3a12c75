/* turns.h: the coordinators of a contended partition take turns, instead of preempting each other.
 *
 * The first working replica is the arbiter (replicas/arbiter.h). It grants the turn in the order of
 * the requests, until the holder releases it or its lease ends. A turn is only advisory: Paxos is
 * just as safe if two proposers hold it, or if one goes on without it.
 *
 * A node asks for turns for a second after a competitor has preempted it, and for as long as the
 * arbiter reports other nodes. So an uncontended transaction sends no further message.
 *
 * Thread: any worker. Suspend: functions marked co_fn.
 */
#pragma once
#include "coordinator/paxos/paxos.h"

/* What this node knows of contended partitions. Release it with free(). */
struct contention *contentions_new(void);

/* Records that a competitor has preempted the proposer. */
void turn_note_contention(const proposer *x);
/* If the partition is contended, waits for the turn. It asks once, and only for a limited time. */
void co_fn turn_await(proposer *x);
/* Like turn_await, for the proposers of a transaction, which must hold no turn. Sorts them into an
 * order that all nodes follow, so that they do not wait for each other in a cycle. */
void co_fn turn_await_all(proposer **all, unsigned n);
/* Does nothing if the proposer has not asked. */
void turn_release(proposer *x);
