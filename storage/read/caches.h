/* caches.h: the key cache (places.h) and the row cache (head.h) as a whole, and what is saved of
 * them for the next start.
 *
 * Only keys are saved: every save period, and when the storage is drained. After a start each saved
 * partition is read again in the background, the most recently used last, and nobody waits for it.
 * A saved file that is damaged, or another storage's, is left out with a warning.
 *
 * Thread:  worker 0; figures from any.
 * Suspend: caches_save.
 * Format:  docs/internals/formats.md, "saved caches".
 */
#pragma once
#include "base/cache/lru_cache.h"
#include "storage/core/options.h"

void storage_cache_figures(storage *s, cache_kind kind, cache_figures *ret);
/* Until the next start. 0 bytes: off. */
void storage_set_cache_capacity(storage *s, cache_kind kind, uint64_t bytes);
void storage_set_keys_to_save(storage *s, cache_kind kind, uint64_t keys); /* 0: all */
uint64_t storage_keys_to_save(const storage *s, cache_kind kind);
void storage_clear_cache(storage *s, cache_kind kind);

/* Once the tables' options are known: loads the bloom filters and warms the caches in the
 * background, and saves the caches from now on. */
void storage_start_caches(storage *s);

/* ---- for the storage ---- */
struct cache_keeper *caches_new(storage *s);  /* and its caches */
struct cache_keeper *caches_free(storage *s); /* returns NULL */
void co_fn caches_save(storage *s);
/* Whether a range read is part of a scan that would evict most of the caches' contents. */
struct reading;
bool caches_is_long_scan(const struct reading *r);
/* Soon, all that is cached of a table: it takes up space, but is no answer to anything any more. */
void caches_forget(storage *s, const uuid *table);
