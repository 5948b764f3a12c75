/* analyzer.h: turns text into the terms that a SASI or SAI index stores and searches for.
 *
 * The stored terms of an index depend on these functions. A change to their results needs a new
 * version in coordinator/derived/index/indexer.c, which makes nodes rebuild their indexes.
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

/* A step that changes or drops each term. */
typedef enum term_filter {
    FILTER_NONE,
    FILTER_ASCII,
    FILTER_LOWER, /* like FOLD_LOWER */
    FILTER_UPPER,
    FILTER_LUCENE_STOP_WORDS, /* both lists are English */
    FILTER_SASI_STOP_WORDS,
    FILTER_STEM
} term_filter;

typedef struct analyzer {
    /* The steps that precede tokenizing, in their order. */
    bool composes; /* to Unicode normalization form C */
    bool straightens_apostrophes;
    bool to_ascii;
    case_folding folding;
    tokenizer tokenizer;
    bytes delimiter;
    unsigned n_filters;
    const term_filter *filters; /* in their order */
    const char *stemmer;        /* the language of FILTER_STEM; NULL: there is no such filter */
    bool like_only;             /* the index serves neither = nor ranges */
} analyzer;

typedef struct text_terms {
    uint32_t n;
    bytes *p;
} text_terms;

/* Applies all steps that change characters, but neither splits nor stems. Text that is not UTF-8
 * stays as it is. */
bytes analyzer_normalize(const analyzer *an, bytes text, arena *a);
/* Applies all steps of the analyzer. Without a tokenizer there is exactly one term; with one, no
 * term is empty. */
text_terms analyzer_terms(const analyzer *an, bytes text, arena *a);

bool analyzer_has_stemmer(const char *language);
bool analyzer_has_filter(const analyzer *an, term_filter filter);
bool analyzer_ignores_case(const analyzer *an);
analyzer analyzer_keeping_stop_words(const analyzer *an, arena *a);
