/* regexp.h: regular expressions that must match a whole UTF-8 text, by PCRE2.
 *
 * Thread: any; a compiled expression is immutable, and may be copied to any arena.
 */
#pragma once
#include "base/arena.h"
#include "base/co_fn.h"
#include "base/errors.h"

/* Returns null if the pattern is not valid. Even a short pattern can compile to 64 KiB, or take
 * half a second to compile. */
bytes regexp_compile(bytes pattern, arena *a);

/* Called between the steps of a match. It may suspend; an error from it ends the match. */
typedef int regexp_checkpoint(const void *arg);
/* Returns 1 if the text matches, and 0 if not. Returns ERR_TOO_LARGE if the match needs more than a
 * million steps and 16 for each byte of the text, more than 16 MiB for backtracking, or about a
 * second between two checkpoints. */
int co_fn regexp_match(bytes pattern, bytes compiled, bytes text, regexp_checkpoint *checkpoint,
                       const void *arg);
