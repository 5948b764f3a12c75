/* mapping.h: a shared mapping of a file that survives the failure of its file system.
 *
 * A store into a mapped page raises SIGBUS where a write would return an error: after an I/O error,
 * on a full copy-on-write file system, or if the file was truncated. mapping_store turns that
 * signal into its result.
 *
 * Owner:  embedded; mapping_done releases it, and accepts a zeroed one.
 * Thread: the one that called mapping_init.
 */
#pragma once
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>

typedef struct mapping {
    char *p;
    size_t size;
    volatile sig_atomic_t failed; /* anonymous memory has replaced the file's pages */
} mapping;

/* Returns false and sets errno on failure. */
bool mapping_init(mapping *m, int fd, size_t size);
void mapping_done(mapping *m);
/* Returns false if the bytes may not have reached the file. */
bool mapping_store(mapping *m, size_t offset, const void *p, size_t n);
