/* word_finder.h: tests whether a text has a term, and analyzes as little of the text as it can.
 *
 * The answer is always that of analyzer_terms on the whole text. No word spans white space, so each
 * piece between white space can be analyzed alone. A finder first tries the pieces with a word that
 * begins like its term, and remembers them from text to text. If that fails, it analyzes the pieces
 * that could still have the term: with an English stemmer or none, those that are not ASCII.
 *
 * Owner:  the arenas, which must stay in place. They borrow the analyzer, the term and the text.
 * Thread: one.
 */
#pragma once
#include "model/index/analyzer.h"
#include "model/read/read.h"

/* Whether the text equals `part`, or begins with, ends with or contains it. Not for INDEX_RANGE. */
bool text_matches(bytes text, index_match match, bytes part);

/* One text, for any number of finders with its analyzer. The analyzer must have a tokenizer. */
typedef struct searched_text searched_text;
searched_text *searched_text_new(const analyzer *an, bytes text, arena *a);
text_terms searched_text_terms(searched_text *text);

/* Finds the terms that match `part`, as by text_matches. */
typedef struct word_finder word_finder;
word_finder *word_finder_new(const analyzer *an, index_match match, bytes part, arena *a);
bool word_finder_finds(word_finder *f, searched_text *text);
/* Returns how many bytes of all texts the finder has had analyzed. */
uint64_t word_finder_analyzed_bytes(const word_finder *f);
