/* key_ranges.h: sorted lists of disjoint ranges of storage keys, and what is in one and not in
 * another.
 *
 * Pure: results are the arena's and share the bytes of what they were made of.
 */
#pragma once
#include "model/key.h"

typedef struct key_ranges {
    key_range *p;
    unsigned n;
} key_ranges;

/* The ring from end to end. */
#define KEY_RANGE_ALL ((key_range){BYTES_EMPTY, BYTES_NULL})

/* Behind all that are there; one that begins where the last ends becomes part of it. */
void key_ranges_add(key_ranges *r, key_range k, arena *a);
key_ranges key_ranges_intersect(key_ranges r, key_range k, arena *a);
key_ranges key_ranges_subtract(key_ranges r, key_ranges gone, arena *a);
/* Where about half of the ring's part that they cover is before; null: they cannot be parted. */
bytes key_ranges_middle(key_ranges r, arena *a);
