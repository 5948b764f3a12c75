/* key_ranges.h: set operations on sorted lists of disjoint ranges of storage keys.
 *
 * Pure functions. Results are in the arena and point to the key bytes of the inputs.
 */
#pragma once
#include "model/key.h"

typedef struct key_ranges {
    key_range *p;
    unsigned n;
} key_ranges;

/* The whole ring. */
#define KEY_RANGE_ALL ((key_range){BYTES_EMPTY, BYTES_NULL})
#define KEY_RANGES_ALL ((key_ranges){&KEY_RANGE_ALL, 1})

/* The storage keys of one partition. */
key_range key_range_of_partition(partitioner p, bytes key, arena *a);

/* Appends k, which must follow all ranges of r. Merges it with the last one if they are
 * adjacent. */
void key_ranges_add(key_ranges *r, key_range k, arena *a);
key_ranges key_ranges_intersect(key_ranges r, key_range k, arena *a);
key_ranges key_ranges_subtract(key_ranges r, key_ranges removed, arena *a);
key_ranges key_ranges_complement(key_ranges r, arena *a);
key_ranges key_ranges_union(key_ranges x, key_ranges y, arena *a);
key_ranges key_ranges_common(key_ranges x, key_ranges y, arena *a);
key_ranges key_ranges_copy(key_ranges r, arena *a); /* with its keys */
/* The first range that overlaps k, or NULL. Here, a null start is the start of the ring too. */
const key_range *key_ranges_find(key_ranges r, key_range k);
bool key_ranges_contain(key_ranges r, key_range k);

void key_ranges_encode(key_ranges r, buf *out);
/* Copies the keys. Sets in->bad unless the ranges ascend. */
key_ranges key_ranges_decode(reader *in, arena *a);
/* The lists decoded so far. key_ranges_decode_shared reads either the number of an earlier list, or
 * 0 followed by a new list, which it adds to `seen`. */
typedef struct range_lists {
    key_ranges *p;
    unsigned n;
} range_lists;
key_ranges key_ranges_decode_shared(reader *in, range_lists *seen, arena *a);
/* A key that splits the ranges into two halves of about equal width; null if there is none. */
bytes key_ranges_middle(key_ranges r, arena *a);
