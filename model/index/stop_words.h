/* stop_words.h: the English words that an analyzer may leave out.
 *
 * Thread: any.
 */
#pragma once
#include "base/bytes.h"

typedef enum stop_list {
    STOP_LUCENE = 1, /* a few articles, conjunctions and prepositions */
    STOP_SASI = 2    /* also pronouns, auxiliary verbs and words like "down" */
} stop_list;

/* The lists are in lower case. */
bool stop_list_has(stop_list list, bytes word);
