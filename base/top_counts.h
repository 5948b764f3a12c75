/* top_counts.h: finds the keys with the greatest counts, using memory for only a few keys
 * (Space-Saving, Metwally, Agrawal and El Abbadi 2005).
 *
 * Only `capacity` keys are counted. A new key replaces the one with the lowest count and inherits
 * that count, because the new key may have been evicted earlier. So no count is too low, and
 * `error` says by how much it may be too high. A key with more than 1/capacity of the total is
 * always present.
 *
 * Owner:  embeds; keys are copied.
 * Thread: one at a time.
 */
#pragma once
#include "base/map.h"

typedef struct top_count {
    bytes key;
    uint64_t count, error;
    size_t at; /* its place in the heap */
} top_count;

typedef struct top_counts {
    top_count **heap; /* the least first */
    size_t n, capacity;
    map by_key;
} top_counts;

void top_counts_init(top_counts *t, size_t capacity);
void top_counts_done(top_counts *t);
/* Adds `amount` to the key's count. */
void top_counts_add(top_counts *t, bytes key, uint64_t amount);
/* Tracks the key's maximum amount instead of the sum. Such counts are exact. */
void top_counts_raise(top_counts *t, bytes key, uint64_t amount);
/* Sorts the keys by descending count. Nothing may be added afterwards. */
void top_counts_sort(top_counts *t);
