/* prefetch.h: prefetches memory that is needed soon, so that its cache misses overlap. Any address
 * is allowed. */
#pragma once
#include <stddef.h>

enum { CACHE_LINE = 64 };

static inline void prefetch_to_read(const void *p, size_t n)
{
    for (size_t at = 0; at < n; at += CACHE_LINE)
        __builtin_prefetch((const char *)p + at);
}

/* Prefetches for writing, which invalidates the lines in the caches of other cores. */
static inline void prefetch_to_write(const void *p, size_t n)
{
    for (size_t at = 0; at < n; at += CACHE_LINE)
        __builtin_prefetch((const char *)p + at, 1);
}
