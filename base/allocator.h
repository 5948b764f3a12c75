/* allocator.h: configures jemalloc. These functions do nothing in a program that is not linked with
 * it. */
#pragma once

/* Starts a thread that returns freed memory to the system even while the program allocates nothing.
 * Call it after the program has forked. */
void allocator_release_in_background(void);

/* Returns freed memory to the system at once instead of within a second. That is slower, but under
 * load the delay keeps up to 40 MiB that no budget counts. Call it before any thread starts, and
 * instead of allocator_release_in_background, whose thread every release would wake. */
void allocator_release_eagerly(void);
