/* spare.h: the file <data>/SPARE, which holds space for the work that frees space.
 *
 * Another program may fill the disk at any time. The node then shrinks the file, and makes it again
 * when there is room (flush/space.h). A last part stays for TRUNCATE and DROP, because that program
 * may also take what was given up.
 *
 * Thread:  worker 0.
 * Suspend: spare_keep, spare_try_again.
 */
#pragma once
#include "storage/core/parts.h"

/* Makes the file with about this size, and at least 1 MiB. */
void co_fn spare_keep(storage *s, uint64_t bytes);
/* Returns what spare_give_up would free: all but the last part. */
uint64_t spare_bytes(const storage *s);
void spare_give_up(storage *s);
/* The same, if there is next to no other space. */
void spare_give(storage *s);
/* After ERR_NO_SPACE: gives up half of the last part too, or waits until a flush that failed has
 * given back what it took. False: it was tried often enough. */
bool co_fn spare_try_again(storage *s, unsigned *tries);
