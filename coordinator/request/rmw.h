/* rmw.h: the partition locks and clocks of the read-modify-write requests: counter updates and
 * lightweight transactions.
 *
 * Thread: any worker.
 */
#pragma once
#include "coordinator/internal.h"
#include "coordinator/replicas/key_lock.h"

struct rmw *rmw_new(env *home);
struct rmw *rmw_free(struct rmw *x); /* returns NULL */

key_lock *rmw_locks(const coordinator *c);
/* Returns the locks for the home partitions of transactions that are being recovered. A request may
 * take one while it holds locks of rmw_locks. */
key_lock *rmw_recovery_locks(const coordinator *c);

/* Both return now_us, or the first later time that their clock has not returned yet. Ballots have
 * one clock. Counters have many, and a partition always uses the same, by its key_lock_hash. */
int64_t rmw_tick_ballot(coordinator *c, int64_t now_us);
int64_t rmw_tick_counter(coordinator *c, uint64_t hash, int64_t now_us);
