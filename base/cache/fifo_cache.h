/* fifo_cache.h: a size-limited cache of copies of small values. The oldest are evicted first.
 *
 * It minimizes CPU cache misses. A lookup has one for a bucket of the index, and one for the
 * record, which is contiguous in a circular log. A hit reorders nothing. An entry may also vanish
 * early, when its bucket overflows. Memory is touched only as entries are added. A full cache with
 * few hits ignores most puts.
 *
 * A cache that fills up can grow with borrowed memory. Its log then gets longer step by step, and
 * wraps earlier when the lender offers less.
 *
 * Owner:  fifo_cache_free.
 * Thread: any; each shard has a short mutex.
 * Errors: none; a failed allocation aborts the process.
 */
#pragma once
#include "base/arena.h"

enum { FIFO_CACHE_ITEM_MAX = 16 << 10 }; /* key and value; less in a small cache */

typedef struct fifo_cache fifo_cache;
/* Returns NULL if the capacity is too small for a cache. */
fifo_cache *fifo_cache_new(uint64_t capacity, unsigned shards);
fifo_cache *fifo_cache_free(fifo_cache *c); /* NULL is fine; returns NULL */

typedef struct fifo_lender {
    /* Records a change in the borrowed bytes, and returns the most that may be borrowed in all. It
     * is called under the lock of a shard. */
    uint64_t (*lend)(void *arg, int64_t change);
    void *arg;
} fifo_lender;
/* Lets the cache grow with the lender's memory. Call it before the cache is used. The lender must
 * outlive the cache. */
void fifo_cache_allow_growth(fifo_cache *c, const fifo_lender *lender);
bool fifo_cache_has_grown(const fifo_cache *c);

/* Notes that entries with at most `bytes` in all will never be looked up again. Once they may fill
 * half of the cache, it is emptied, and returns the memory that it has borrowed. One thread
 * only. */
void fifo_cache_note_dead(fifo_cache *c, uint64_t bytes);

/* The caller hashes its keys. Of keys with the same hash, the cache keeps only the last. */
typedef struct fifo_key {
    bytes bytes;
    uint64_t hash;
} fifo_key;
/* Returns a copy of the value, or null if the key is absent. Pass the ticket to fifo_cache_put. */
bytes fifo_cache_get(fifo_cache *c, fifo_key key, arena *a, uint32_t *ret_ticket);
/* Prefetches the memory for the keys with these hashes, which will be looked up soon. */
void fifo_cache_expect(fifo_cache *c, const uint64_t *hashes, unsigned n);
/* Does nothing if the key was put or changed since the ticket was issued. A change of another key
 * that shares the ticket's counter has the same effect. */
void fifo_cache_put(fifo_cache *c, fifo_key key, bytes value, uint32_t ticket);
/* If the key is present, calls fn under the lock. fn returns the new value, or null to remove the
 * entry. */
typedef bytes fifo_change_fn(void *arg, bytes value);
void fifo_cache_change(fifo_cache *c, fifo_key key, fifo_change_fn *fn, void *arg);
