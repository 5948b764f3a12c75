/* number_index.h: finds the place of a number among many ascending ones with few looks into memory.
 *
 * It knows where those of a like size begin. Offsets, and the first 8 bytes of storage keys, which
 * are tokens, are spread evenly, so that a place is one of a few neighbours. Numbers may be equal:
 * keys that begin alike.
 *
 * Owner:  embeds; number_index_done.
 * Thread: immutable once made.
 */
#pragma once
#include <stdbool.h>
#include <stdint.h>

typedef struct number_index {
    uint32_t n;
    unsigned shift; /* from a number's distance to the first, to its group */
    uint64_t first, last;
    uint64_t *numbers; /* ascending */
    uint32_t *groups;  /* where each begins, and the end */
} number_index;

/* Takes the numbers, which come from malloc. */
void number_index_init(number_index *x, uint64_t *numbers, uint32_t n);
void number_index_done(number_index *x);
/* Sends for the first of what a search for it looks at. */
void number_index_prefetch(const number_index *x, uint64_t number);
/* How many are less. */
uint32_t number_index_below(const number_index *x, uint64_t number);
/* The same, and as many of those equal to it as fn says lie before; they are the first. */
typedef bool (*number_index_before)(const void *arg, uint32_t i);
uint32_t number_index_find(const number_index *x, uint64_t number, number_index_before fn,
                           const void *arg);
uint64_t number_index_bytes(const number_index *x); /* in memory */
