/* pools.h: the node's active and completed work, under the names of Cassandra's thread pools.
 *
 * Thread: any.
 */
#pragma once
#include "server/core/node.h"

/* Requests run on coroutines, not in pools. A pool that has an equivalent here shows its numbers;
 * the others show zeros. */
typedef struct node_pool {
    const char *classic, *name; /* in Cassandra 2 and 4; name is NULL if 4 has none */
    uint64_t active, pending, completed;
} node_pool;
/* Allocates the list in the arena, and returns the number of pools. */
unsigned node_list_pools(node *n, arena *a, const node_pool **ret);
/* Sums the additive statistics of all stored tables. */
void storage_sum(node *n, storage_table_stats *ret);
