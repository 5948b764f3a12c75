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

/* The caller hashes its keys. Of keys with the same hash, the cache keeps only the last. */
typedef struct fifo_key {
    bytes bytes;
    uint64_t hash;
} fifo_key;
/* A copy of the value; null: it is not there. The ticket is for fifo_cache_put. */
bytes fifo_cache_get(fifo_cache *c, fifo_key key, arena *a, uint32_t *ret_ticket);
/* Keys with these hashes will be asked for soon: fetches their memory, all at one time. */
void fifo_cache_expect(fifo_cache *c, const uint64_t *hashes, unsigned n);
/* Does nothing if the key, or by chance another, was put or changed since the ticket. */
void fifo_cache_put(fifo_cache *c, fifo_key key, bytes value, uint32_t ticket);
/* If the key is there, fn gives its new value, or null to remove it. It runs under the lock. */
typedef bytes fifo_change_fn(void *arg, bytes value);
void fifo_cache_change(fifo_cache *c, fifo_key key, fifo_change_fn *fn, void *arg);
