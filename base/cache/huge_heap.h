/* huge_heap.h: a heap of huge pages, for what stays long and is read in no order: cached blocks,
 * filters, indexes of files.
 *
 * In small pages each look into so much memory is a walk through the page tables, too, and each new
 * block a page fault. The first few MiB are small pages all the same, so that little data takes
 * little memory. In a program without jemalloc this is the usual heap.
 *
 * Owner:  the caller; free(). Thread: any.
 * Errors: none; memory that cannot be had aborts.
 */
#pragma once
#include <stddef.h>

void *huge_heap_alloc(size_t n) __attribute__((malloc, returns_nonnull));
