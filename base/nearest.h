/* nearest.h: suggests corrections for an unknown word.
 *
 * The distance between two words is the number of letters that must be inserted, deleted, replaced
 * or swapped with a neighbor. A candidate is not suggested if its distance exceeds about a third of
 * the word's length.
 */
#pragma once

enum { NEAREST_MAX = 3 };

typedef struct nearest {
    const char *asked;
    const char *words[NEAREST_MAX + 1]; /* the nearest first, NULL after the last; borrowed */
    unsigned distances[NEAREST_MAX];
} nearest;

/* Initialize *n with {.asked = word}, and then call this for every known word. */
void nearest_try(nearest *n, const char *candidate);
