/* sweep.h: a replica's search for the Paxos state that coordinators have not pruned (prune.h).
 *
 * That is the state of commits that a replica has missed, of failed coordinators, of earlier
 * releases, and of truncated and dropped tables. A sweep reads system.paxos in the background:
 *
 * - It deletes the rows of dropped tables.
 * - It prunes the commits from before their table's truncation.
 * - It asks all replicas about any other commit that has mutations, repeats it for those that lack
 *   it, and prunes it here once all have it. That needs all of them up, and no ring change.
 *
 * A sweep that has freed much compacts the table. Sweeps run only while the table changes or has
 * something left, and the pause between them grows with their cost.
 *
 * Owner: one for each node. Thread: worker 0, except sweeper_request.
 */
#pragma once
#include "coordinator/internal.h"

struct sweeper *sweeper_new(void); /* release it with free() */
void sweeper_start(coordinator *c);
/* Once c->tasks is stopping: cancels a compaction that the sweep waits for. */
void co_fn sweeper_stop_compaction(coordinator *c);

/* Asks for an early sweep, because a table may have been truncated or dropped. */
void sweeper_request(coordinator *c);
