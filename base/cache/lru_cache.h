/* lru_cache.h: things in memory, each under a key, up to a size in all.
 *
 * What is kept never changes once it is in; readers count it up and use it without a lock. The
 * cache is cut into shards by the key, each with a short mutex, so that workers seldom meet; in a
 * shard the least recently used goes first.
 *
 * Owner:  lru_cache_free. Things live on until their last reader is done.
 * Thread: any.
 * Errors: none; memory that cannot be had aborts.
 */
#pragma once
#include <stdatomic.h>

#include "base/bytes.h"
#include "base/list.h"

/* The beginning of a thing, which is one block of memory. */
typedef struct cached {
    list link;
    atomic_int refs;
    bytes key;   /* in the block */
    size_t size; /* of the block */
} cached;

typedef struct lru_cache lru_cache;
/* capacity: bytes, 0: off. */
lru_cache *lru_cache_new(uint64_t capacity);
lru_cache *lru_cache_free(lru_cache *c); /* NULL is fine; returns NULL */
void lru_cache_set_capacity(lru_cache *c, uint64_t capacity);
bool lru_cache_is_on(const lru_cache *c);
/* Was something let go for lack of room? Then it will be so with what comes. */
bool lru_cache_is_full(const lru_cache *c);
/* Larger things are not taken. */
size_t lru_cache_item_max(const lru_cache *c);

/* A request: counted up; NULL: not there. */
cached *lru_cache_get(lru_cache *c, bytes key);
/* What it got, or did not get, did not help; for the figures. */
void lru_cache_missed(lru_cache *c, bytes key);
/* Puts it (refs 1, the caller's) in place of what is there under its key. */
void lru_cache_put(lru_cache *c, cached *x);
void cached_unref(cached *x); /* NULL is fine */

/* Forgets all whose keys begin so. */
void lru_cache_clear(lru_cache *c, bytes beginning);

typedef struct cache_figures {
    uint64_t entries, bytes, capacity, hits, requests;
} cache_figures;
void lru_cache_get_figures(lru_cache *c, cache_figures *ret);

/* Calls fn for the key of each thing, the most recently used of each shard first, under the shard's
 * lock. At most `max` in all. */
void lru_cache_walk(lru_cache *c, uint64_t max, void (*fn)(void *arg, bytes key), void *arg);
