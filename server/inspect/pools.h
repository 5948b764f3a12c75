/* pools.h: what a node is doing and has done, by the names of Cassandra's thread pools.
 *
 * Thread: any.
 */
#pragma once
#include "server/core/node.h"

/* Requests run on coroutines, not in pools: those that have something like them here carry its
 * numbers, the others stay at zero. */
typedef struct node_pool {
    const char *classic, *name; /* in Cassandra 2 and 4; name: NULL, it has none */
    uint64_t active, pending, completed;
} node_pool;
/* In the arena. */
unsigned node_list_pools(node *n, arena *a, const node_pool **ret);
/* Figures of all stored tables, added up; of those that can be. */
void storage_sum(node *n, storage_table_stats *ret);
