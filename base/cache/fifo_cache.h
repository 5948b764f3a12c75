/* fifo_cache.h: copies of small values under keys, up to a size in all; the oldest go first.
 *
 * It is made for the fewest waits for memory: one for a bucket of the index, and one for the
 * record, which lies whole in a circular log. A hit writes nothing. An entry may also vanish early,
 * when its bucket overflows. Memory is touched only as entries come.
 *
 * Owner:  fifo_cache_free.
 * Thread: any; each shard has a short mutex.
 * Errors: none; memory that cannot be had aborts.
 */
#pragma once
#include "base/arena.h"

enum { FIFO_CACHE_ITEM_MAX = 16 << 10 }; /* key and value; less in a small cache */

typedef struct fifo_cache fifo_cache;
/* NULL: the capacity is too small for a cache. */
fifo_cache *fifo_cache_new(uint64_t capacity, unsigned shards);
fifo_cache *fifo_cache_free(fifo_cache *c); /* NULL is fine; returns NULL */

/* A copy of the value that was put last; null: it is not there. */
bytes fifo_cache_get(fifo_cache *c, bytes key, arena *a);
void fifo_cache_put(fifo_cache *c, bytes key, bytes value);
