/* allocator.c: see allocator.h. */
#include "base/allocator.h"

#include <jemalloc/jemalloc.h>

#pragma weak mallctl

/* Read before main. What is freed goes back to the system within a second, not ten, and at once if
 * it is larger than what requests use: a value may have 16 MiB, and to map fresh pages for each
 * request would cost more than its work. And not every thread keeps a share of its
 * own. */
const char *malloc_conf = "dirty_decay_ms:1000,muzzy_decay_ms:0,narenas:4,"
                          "oversize_threshold:33554432,max_background_threads:1";

void allocator_release_in_background(void)
{
    if (mallctl) /* refused: then it goes back with later allocations */
        mallctl("background_thread", NULL, NULL, &(bool){true}, sizeof(bool));
}

void allocator_release_eagerly(void)
{
    ssize_t none = 0;
    if (!mallctl)
        return;
    mallctl("arena.0.dirty_decay_ms", NULL, NULL, &none, sizeof none);
    mallctl("arenas.dirty_decay_ms", NULL, NULL, &none, sizeof none); /* of later arenas */
}
