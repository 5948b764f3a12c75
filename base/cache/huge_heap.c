/* huge_heap.c: an arena of jemalloc's, whose new mappings are advised. See huge_heap.h. */
#include "base/cache/huge_heap.h"

#include <jemalloc/jemalloc.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/mman.h>

#include "base/alloc.h"

#pragma weak mallctl
#pragma weak mallocx

/* An arena's mappings grow from 2 MiB on: some 11 MiB come before one of this size. */
enum { HUGE_FROM = 4 << 20, DECAY_MS = 1000 };

static extent_hooks_t *usual, advising;
static int flags; /* 0: there is no such arena */

static void *map_extent(extent_hooks_t *hooks, void *at, size_t n, size_t alignment, bool *zero,
                        bool *commit, unsigned arena)
{
    void *p = usual->alloc(hooks, at, n, alignment, zero, commit, arena);
    if (p && n >= HUGE_FROM)
        madvise(p, n, MADV_HUGEPAGE); /* refused: then it is of small ones */
    return p;
}

/* A full cache frees as much as it allocates, so its pages are kept for reuse even if the process
 * releases others at once (allocator.h). */
static void make_arena(void)
{
    extent_hooks_t *hooks = &advising;
    unsigned arena;
    if (!mallctl || mallctl("arena.0.extent_hooks", &usual, &(size_t){sizeof(void *)}, NULL, 0))
        return;
    advising = *usual;
    advising.alloc = map_extent;
    if (mallctl("arenas.create", &arena, &(size_t){sizeof arena}, &hooks, sizeof(void *)) != 0)
        return;
    char decay[64];
    snprintf(decay, sizeof decay, "arena.%u.dirty_decay_ms", arena);
    mallctl(decay, NULL, NULL, &(ssize_t){DECAY_MS}, sizeof(ssize_t));
    flags = MALLOCX_ARENA(arena) | MALLOCX_TCACHE_NONE;
}

void *huge_heap_alloc(size_t n)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, make_arena);
    void *p = flags && n ? mallocx(n, flags) : NULL;
    return p ? p : xmalloc(n);
}
