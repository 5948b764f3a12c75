/* prefetch.h: sends for memory that is needed soon, so that all of it takes one wait. Any address
 * is fine. */
#pragma once
#include <stddef.h>

enum { CACHE_LINE = 64 };

static inline void prefetch_to_read(const void *p, size_t n)
{
    for (size_t at = 0; at < n; at += CACHE_LINE)
        __builtin_prefetch((const char *)p + at);
}

/* Takes it away from other cores. */
static inline void prefetch_to_write(const void *p, size_t n)
{
    for (size_t at = 0; at < n; at += CACHE_LINE)
        __builtin_prefetch((const char *)p + at, 1);
}
