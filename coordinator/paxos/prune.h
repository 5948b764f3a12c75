/* prune.h: removes the mutations of settled commits from system.paxos.
 *
 * An acceptor keeps the last commit of a partition so that a proposer can repeat it for a replica
 * that has missed it. Once all replicas have applied it, only its ballots are needed. A pruned
 * commit is a commit of an empty proposal with the same ballots, so every release understands it.
 *
 * A coordinator whose commit all replicas have acknowledged queues a mutation that prunes it. The
 * queue is sent in batches, as ordinary writes. It is in memory and bounded, because each replica
 * also looks for what is left (sweep.h).
 *
 * The same coroutine renews the checkpoint (checkpoint.h), for the last time when the node stops.
 *
 * Owner: one for each node. Thread: worker 0, except pruner_encode and pruner_queue.
 */
#pragma once
#include "coordinator/internal.h"

struct pruner *pruner_new(void);
struct pruner *pruner_free(struct pruner *p); /* returns NULL */
void pruner_start(coordinator *c);

/* Returns the mutations that prune the commits in a write, encoded in the arena. The result is
 * empty if there are none. */
bytes pruner_encode(const coordinator *c, arena *a, const write_request *w);
/* Copies the result of pruner_encode to the queue. Does not suspend. */
void pruner_queue(coordinator *c, const env *e, bytes prunes);
