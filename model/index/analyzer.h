/* analyzer.h: turns text into the terms that a SASI or SAI index stores and searches for.
 *
 * The stored terms of an index depend on these functions. A change to their results needs a new
 * TERMS_VERSION in coordinator/derived/index/indexer.c, which makes nodes rebuild their indexes.
 *
 * Thread: pure functions. Results are in the arena or point into the argument.
 */
#pragma once
#include "base/arena.h"

typedef enum case_folding {
    FOLD_NONE,
    FOLD_LOWER, /* letter by letter */
    FOLD_UPPER, /* also equates a sharp s with "ss", as converting to upper case does */
} case_folding;

typedef enum tokenizer {
    TOKENIZE_NONE,
    TOKENIZE_WORDS,
    TOKENIZE_DELIMITER,
    TOKENIZE_LETTERS,
    TOKENIZE_WHITESPACE
} tokenizer;

typedef struct analyzer {
    bool composes; /* to Unicode normalization form C */
    bool to_ascii;
    case_folding folding;
    tokenizer tokenizer;
    bool like_only; /* the index serves neither = nor ranges */
    bytes delimiter;
    bool skips_stop_words; /* English ones */
    const char *stemmer;   /* a language code; NULL: no stemming */
} analyzer;

typedef struct text_terms {
    uint32_t n;
    bytes *p;
} text_terms;

/* Applies the steps that precede tokenizing. Text that is not UTF-8 stays as it is. */
bytes analyzer_normalize(const analyzer *an, bytes text, arena *a);
/* Applies all steps of the analyzer. Without a tokenizer there is exactly one term; with one, no
 * term is empty. */
text_terms analyzer_terms(const analyzer *an, bytes text, arena *a);
bool analyzer_has_stemmer(const char *language);
