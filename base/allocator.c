/* allocator.c: makes jemalloc a program's allocator. Part of each program that asks for it, not of
 * the library. */
#include <jemalloc/jemalloc.h>

/* It reads this before main. What is freed goes back to the system within a second, not ten, and at
 * once if it is larger than what requests use: a result of thousands of rows takes blocks of a MiB,
 * and to map them anew for each would cost as much as the rows. And not every thread keeps a share
 * of its own. */
const char *malloc_conf = "dirty_decay_ms:1000,muzzy_decay_ms:0,narenas:4,"
                          "oversize_threshold:4194304";

/* A linker that optimizes across files sees no call of malloc in time, and leaves the library out.
 */
__attribute__((used)) static __typeof__(mallctl) *const needed = mallctl;
