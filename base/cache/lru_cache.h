/* lru_cache.h: a size-limited cache of items in memory, by key.
 *
 * A cached item is immutable. Readers take a reference and use it without a lock. The cache is
 * sharded by key, and each shard has a briefly held mutex, so workers seldom contend. A shard
 * evicts its least recently used item first.
 *
 * Owner:  lru_cache_free. An item lives until its last reference is released.
 * Thread: any.
 * Errors: none; a failed allocation aborts the process.
 */
#pragma once
#include <stdatomic.h>

#include "base/bytes.h"
#include "base/list.h"

/* The header of an item. The whole item is one block of memory. */
typedef struct cached {
    list link;
    atomic_int refs;
    bytes key;   /* in the block */
    size_t size; /* of the block */
} cached;

typedef struct lru_cache lru_cache;
/* The capacity is in bytes; 0 turns the cache off. */
lru_cache *lru_cache_new(uint64_t capacity);
lru_cache *lru_cache_free(lru_cache *c); /* NULL is fine; returns NULL */
void lru_cache_set_capacity(lru_cache *c, uint64_t capacity);
bool lru_cache_is_on(const lru_cache *c);
/* Whether an item has been evicted for lack of space. If so, further insertions will evict too. */
bool lru_cache_is_full(const lru_cache *c);
/* Returns the size of the largest item that the cache accepts. */
size_t lru_cache_item_max(const lru_cache *c);

/* Returns a reference to the item, or NULL if it is absent. Counts one request. */
cached *lru_cache_get(lru_cache *c, bytes key);
/* Counts a miss in the statistics: lru_cache_get returned nothing, or an item that was of no
 * use. */
void lru_cache_missed(lru_cache *c, bytes key);
/* Inserts x, replacing any item with the same key. x->refs must be 1, and the caller keeps that
 * reference. */
void lru_cache_put(lru_cache *c, cached *x);
/* Adds an item to the cache as the least recently used, so that it displaces no other. */
void lru_cache_put_unused(lru_cache *c, cached *item);
void cached_unref(cached *x); /* NULL is fine */

void lru_cache_remove(lru_cache *c, bytes key);
/* Removes all items whose keys have the prefix `beginning`. */
void lru_cache_clear(lru_cache *c, bytes beginning);

typedef struct cache_figures {
    uint64_t entries, bytes, capacity, hits, requests;
} cache_figures;
void lru_cache_get_figures(lru_cache *c, cache_figures *ret);

/* Calls fn with the key of each item, the most recently used of each shard first, under the shard's
 * lock. Stops after `max` items in total. */
void lru_cache_walk(lru_cache *c, uint64_t max, void (*fn)(void *arg, bytes key), void *arg);
