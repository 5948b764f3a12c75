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

/* Those of `names` that continue `word` (in any case), and what to insert. *ret starts zeroed. */
void complete_among(const bytes *names, size_t n, bytes word, completions *ret);
void completions_done(completions *c);
