/* allocator.h: how a program that is linked with jemalloc uses it. In others this does nothing. */
#pragma once

/* From now on freed memory goes back to the system also while nothing is allocated. Starts a
 * thread: after the program has forked. */
void allocator_start(void);

/* Returns freed memory to the system at once instead of within a second. That is slower, but under
 * load the delay keeps up to 40 MiB that no budget counts. Call it before any thread starts. */
void allocator_release_eagerly(void);
