/* rare_path.h: lets the simulator make rare paths common, and count them.
 *
 *     if (SURPRISE("a page ends early"))      a legal event that the code must handle anyway
 *         limit = 1;
 *     SURPRISE_DELAY("a slow vote", e, us);   may suspend, for up to this time
 *     REACHED("a proposal is recovered");     a path that the tests must reach
 *
 * Outside a simulation, SURPRISE is false and the others do nothing. Only the simulator sets the
 * hook, so link-time optimization removes them from the daemon. Do not use them in a header, or in
 * a library that is built with light_optimization. Each text is one unique string literal.
 *
 * Thread: any.
 */
#pragma once
#include <stdbool.h>

#include "runtime/env.h"

enum { SURPRISE_BYTES = 128 }; /* the size of a page or a block that a surprise makes small */

typedef struct rare_path {
    const char *text, *file;
    bool is_surprise;
} rare_path;

extern __attribute__((visibility("hidden"))) bool (*rare_path_hook)(const rare_path *p);

/* The linker gathers all paths into one array, so those that never ran can be listed. */
#define RARE_PATH(text, is_surprise)                                                               \
    ({                                                                                             \
        static const rare_path path_                                                               \
            __attribute__((section("rare_paths"), aligned(8))) = {text, __FILE__, is_surprise};    \
        __builtin_expect(rare_path_hook &&rare_path_hook(&path_), 0);                              \
    })

#define SURPRISE(text) RARE_PATH(text, true)
#define REACHED(text) ((void)RARE_PATH(text, false))
#define SURPRISE_DELAY(text, e, max_us)                                                            \
    (SURPRISE(text) ? (void)env_sleep_us(e, (int64_t)(env_random(e) % (max_us))) : (void)0)
