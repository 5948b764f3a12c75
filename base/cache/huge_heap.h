/* huge_heap.h: a heap of huge pages, for long-lived data that is accessed randomly, such as cached
 * blocks, filters and file indexes.
 *
 * With small pages, each access to this much memory also costs a page table walk, and each new
 * block costs a page fault. The first few MiB still use small pages, so that little data takes
 * little memory. In a program without jemalloc this is the usual heap.
 *
 * Owner:  the caller; free(). Thread: any.
 * Errors: none; a failed allocation aborts the process.
 */
#pragma once
#include <stddef.h>

void *huge_heap_alloc(size_t n) __attribute__((malloc, returns_nonnull));
