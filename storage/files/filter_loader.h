/* filter_loader.h: loads the bloom filters that are not in memory, in the background.
 *
 * After a start it loads all filters. Later it loads the filters of imported files, and filters for
 * which the cache had no room before. The loader issues one read at a time, and no request waits
 * for it.
 *
 * Thread: worker 0.
 */
#pragma once
#include "storage/core/parts.h"

/* Loads the missing filters of all tables once. The background loader must not be running. */
void co_fn filter_loader_load_all(storage *s);
/* Starts the background loader, which runs until the storage is closed. */
void filter_loader_start(storage *s);
