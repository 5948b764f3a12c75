/* patterns.h: the compiled regular expressions of constraints.
 *
 * The schema holds only their text, so it opens quickly and in little memory whatever it has. A
 * worker compiles a pattern when a write needs it, and keeps about 1 MiB of the results.
 *
 * Owner:  a cache embeds.
 * Thread: one worker's.
 */
#pragma once
#include "base/map.h"
#include "runtime/request.h"

typedef struct pattern_cache {
    arena arena;
    map by_text; /* of bytes */
    co_mutex compiling;
} pattern_cache;

void pattern_cache_init(pattern_cache *c);
void pattern_cache_done(pattern_cache *c);
/* Returns a copy of the compiled pattern in `a`, or null if the pattern is invalid. */
bytes co_fn pattern_cache_get(pattern_cache *c, const request *rq, bytes text, arena *a);

typedef struct pattern_cost {
    size_t bytes;       /* 0 if the pattern is invalid */
    int64_t compile_ns; /* processor time */
} pattern_cost;
pattern_cost co_fn pattern_measure(env *e, bytes text);
