/* spare.h: the file <data>/SPARE, which holds space for the work that frees space.
 *
 * Another program may fill the disk at any time. The node then deletes the file, and makes it again
 * when there is room (flush/space.h).
 *
 * Thread:  worker 0.
 * Suspend: spare_keep, spare_try_again.
 */
#pragma once
#include "storage/core/parts.h"

/* Makes the file with about this size, and at least 1 MiB. */
void co_fn spare_keep(storage *s, uint64_t bytes);
uint64_t spare_bytes(const storage *s); /* 0: there is none */
void spare_give_up(storage *s);
/* The same, if there is next to no other space. */
void spare_give(storage *s);
/* After ERR_NO_SPACE: gives up the file, or waits until a flush that failed has given back what it
 * took. False: it was tried often enough. */
bool co_fn spare_try_again(storage *s, unsigned *tries);
