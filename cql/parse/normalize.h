/* normalize.h: the text that all executions of a statement share.
 *
 * Literals become `?`, and a collection or an IN list of nothing but values becomes `[...]`,
 * `{...}` or `(...)`. Comments and the final semicolon go, and white space shrinks to one blank.
 *
 * Thread: any; pure.
 */
#pragma once
#include "base/arena.h"

enum { NORMALIZED_MAX = 16 << 10 }; /* bytes; `...` stands for the rest */

/* `text` must be a statement that parses, followed by a NUL. The result lives in the arena. */
const char *cql_normalize(bytes text, arena *a);
