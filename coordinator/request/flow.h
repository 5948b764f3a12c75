/* flow.h: tells apart the requests that may be slow for different reasons.
 *
 * Those of one table and consistency level need the same replicas, and form a flow. The queues for
 * reads and writes keep one flow from holding up the others. Flows are numbered by a hash, so
 * two tables seldom share one, and two levels of one table never do.
 */
#pragma once
#include "base/hash.h"
#include "coordinator/coordinator.h"

enum { FLOWS = 64 };

/* is_long: a large write, or a request that reads in many steps and has had its turn before. */
static inline unsigned flow_of(const uuid *table, consistency cl, bool is_long)
{
    return (unsigned)((hash_fast(uuid_bytes(table)) + 2 * (uint64_t)cl + is_long) % FLOWS);
}
