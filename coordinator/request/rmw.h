/* rmw.h: the partition locks and clocks of the read-modify-write requests: counter updates and
 * lightweight transactions.
 *
 * Thread: any worker.
 */
#pragma once
#include "coordinator/internal.h"
#include "coordinator/replicas/key_lock.h"

struct rmw *rmw_new(env *home);
struct rmw *co_fn rmw_free(struct rmw *x, env *home); /* returns NULL */

key_lock *rmw_locks(const coordinator *c);
/* Of the home partitions of transactions that are being recovered. A request may take one while it
 * holds those above. */
key_lock *rmw_recovery_locks(const coordinator *c);

typedef enum rmw_clock { CLOCK_OF_COUNTERS, CLOCK_OF_BALLOTS, RMW_CLOCKS } rmw_clock;
/* now_us, or the first later time that this clock has not returned yet. */
int64_t rmw_tick(coordinator *c, rmw_clock which, int64_t now_us);
