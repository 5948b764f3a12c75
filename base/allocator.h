/* allocator.h: how a program that is linked with jemalloc uses it. In others this does nothing. */
#pragma once

/* From now on freed memory goes back to the system also while nothing is allocated. Starts a
 * thread: after the program has forked. */
void allocator_start(void);
