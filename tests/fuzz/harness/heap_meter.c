#include "tests/fuzz/harness/heap_meter.h"

#include <malloc.h>
#include <stdint.h>

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker chooses these names. */
void *__real_malloc(size_t n), *__wrap_malloc(size_t n);
void *__real_calloc(size_t n, size_t size), *__wrap_calloc(size_t n, size_t size);
void *__real_realloc(void *p, size_t n), *__wrap_realloc(void *p, size_t n);
void *__real_aligned_alloc(size_t align, size_t n), *__wrap_aligned_alloc(size_t align, size_t n);
void __real_free(void *p), __wrap_free(void *p);

static int64_t in_use, peak; /* bytes, relative to the start */

static void *count(void *p)
{
    in_use += (int64_t)malloc_usable_size(p);
    peak = in_use > peak ? in_use : peak;
    return p;
}

static void *uncount(void *p)
{
    in_use -= (int64_t)malloc_usable_size(p);
    return p;
}

void *__wrap_malloc(size_t n)
{
    return count(__real_malloc(n));
}

void *__wrap_calloc(size_t n, size_t size)
{
    return count(__real_calloc(n, size));
}

void *__wrap_realloc(void *p, size_t n)
{
    return count(__real_realloc(uncount(p), n));
}

void *__wrap_aligned_alloc(size_t align, size_t n)
{
    return count(__real_aligned_alloc(align, n));
}

void __wrap_free(void *p)
{
    __real_free(uncount(p));
}
/* NOLINTEND(bugprone-reserved-identifier) */

void heap_meter_start(void)
{
    in_use = peak = 0;
}

size_t heap_meter_transient_bytes(void)
{
    return (size_t)(peak - (in_use > 0 ? in_use : 0));
}
