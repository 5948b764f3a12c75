/* number_index.h: finds a number's position in a sorted array with few memory accesses.
 *
 * The index divides the range of the numbers into groups, and records where each group begins.
 * Offsets are spread evenly, and so are the first 8 bytes of storage keys, which are tokens. So a
 * search has only a few neighbors to compare. Numbers may be equal, as for keys with the same
 * beginning.
 *
 * Owner:  embeds; number_index_done.
 * Thread: immutable once made.
 */
#pragma once
#include <stdbool.h>
#include <stdint.h>

typedef struct number_index {
    uint32_t n;
    unsigned shift; /* a number's group is (number - first) >> shift */
    uint64_t first, last;
    uint64_t *numbers; /* ascending */
    uint32_t *groups;  /* where each group begins in `numbers`, and where the last ends */
} number_index;

/* Takes ownership of the numbers, which must come from malloc. */
void number_index_init(number_index *x, uint64_t *numbers, uint32_t n);
void number_index_done(number_index *x);
/* Prefetches the first memory that a search for this number reads. */
void number_index_prefetch(const number_index *x, uint64_t number);
/* Returns how many numbers are less than this one. */
uint32_t number_index_below(const number_index *x, uint64_t number);
/* Like number_index_below, but also counts the equal numbers for which fn returns true. These must
 * come first among the equal numbers. */
typedef bool (*number_index_before)(const void *arg, uint32_t i);
uint32_t number_index_find(const number_index *x, uint64_t number, number_index_before fn,
                           const void *arg);
uint64_t number_index_bytes(const number_index *x); /* in memory */
