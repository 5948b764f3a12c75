/* flow.h: groups requests into flows, to separate those that may be slow for different reasons.
 *
 * The requests of one table and consistency level need the same replicas, and form a flow. The
 * queues for reads and writes keep one flow from holding up the others. Flows are numbered by a
 * hash, so two tables seldom share one, and two consistency levels of one table never do. Each
 * service level has flows of its own (cluster/shares.h).
 */
#pragma once
#include "base/hash.h"
#include "coordinator/coordinator.h"

enum {
    DEFAULT_FLOWS = 64,
    LEVEL_FLOWS = 24,
    FLOWS = DEFAULT_FLOWS + SHARE_LEVELS_MAX * LEVEL_FLOWS
};

/* Returns the running request's flow: the number under which the read and write queues group
 * requests of one table, consistency level and service level. Set is_long for a large write, or for
 * a request that reads in many steps and was admitted before. */
static inline unsigned flow_of(const uuid *table, consistency cl, bool is_long)
{
    const uint64_t hash = hash_fast(uuid_bytes(table)) + 2 * (uint64_t)cl + is_long;
    const memory_account *a = account_running;
    if (!a || !a->share.level || !a->share.slot)
        return (unsigned)(hash % DEFAULT_FLOWS);
    return DEFAULT_FLOWS + (a->share.slot - 1) * LEVEL_FLOWS + (unsigned)(hash % LEVEL_FLOWS);
}
