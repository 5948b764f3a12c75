/* speculation.h: speculative retry: how long a read waits before it asks one more replica. This
 * follows the table's speculative_retry and its recent latencies, but is at most a twentieth of the
 * timeout. The phases of Paxos count as reads of system.paxos.
 *
 * Thread: any worker; each has its own latencies, in the table's statistics (request/stats.h).
 */
#pragma once
#include "coordinator/internal.h"

/* Returns how long to wait, which is at most lost_us. 0 means that the read asks one more replica
 * at once. */
int64_t speculation_wait_us(coordinator *c, env *e, const uuid *table, int64_t lost_us);
/* Records the latency of the slowest replica that a read needed. */
void speculation_record(coordinator *c, env *e, const uuid *table, int64_t us);
