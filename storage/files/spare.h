/* spare.h: a little space set aside in the data directory, for what frees space.
 *
 * TRUNCATE, DROP and the snapshots before them need some blocks themselves: a manifest edit, a
 * directory. On a full disk the file <data>/SPARE is given up for them, and made again when there
 * is room.
 *
 * Thread:  worker 0.
 * Suspend: spare_keep, spare_try_again.
 */
#pragma once
#include "storage/core/parts.h"

void co_fn spare_keep(storage *s);
/* When there is next to no other space. */
void spare_give(storage *s);
/* Something found no space all the same, for others were faster: gives up the spare file, or waits
 * until a flush that failed has given back what it took. False: tried often enough. */
bool co_fn spare_try_again(storage *s, unsigned *tries);
