/* counters.h: the values of Cassandra's counter cells ("contexts") as our shards.
 *
 * A context has a shard for each node that has counted. A global or remote shard is that node's
 * total at some clock. A local shard, which Cassandra 2.0 writes on the counting node, is a part of
 * the total: those in different files add up.
 *
 * Thread: pure functions.
 */
#pragma once
#include "model/row/row.h"

bool context_is_valid(bytes context);
bool context_has_local(bytes context);
/* The value of our cell for the valid contexts of one counter. */
bytes contexts_merge(const bytes *contexts, size_t n, arena *a);
