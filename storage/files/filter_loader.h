/* filter_loader.h: loads the bloom filters that are not in memory, in the background.
 *
 * These are all filters after a start, and later those of imported files and those for which the
 * cache had no room before. The loader has one read open at a time, and no request waits for it.
 *
 * Thread: worker 0.
 */
#pragma once
#include "storage/core/parts.h"

/* Makes one pass over all tables. It must not run beside the background loader. */
void co_fn filter_loader_load_all(storage *s);
/* The loader runs until the storage is closed. */
void filter_loader_start(storage *s);
