/* completions.h: the candidates that complete a word. Pure. */
#pragma once
#include "base/arena.h"
#include "base/buf.h"

typedef struct completions {
    arena arena;
    bool ready;
    bytes *names; /* those that begin as the word does */
    size_t n;
    buf insert; /* to be inserted at the cursor */
} completions;

/* Finds the names that begin with `word`, ignoring case, and the text to insert. *ret must be
 * zeroed. */
void complete_among(const bytes *names, size_t n, bytes word, completions *ret);
void completions_done(completions *c);
