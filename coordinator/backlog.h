/* backlog.h: the work that this node owes and has not done yet, for monitoring.
 *
 * Thread: worker 0. Nothing here suspends or does I/O.
 */
#pragma once
#include "coordinator/coordinator.h"

/* The hints that this node has on its disk for one node of the ring. */
typedef struct hint_backlog {
    const endpoint *target;
    uint64_t bytes;
    /* How much longer new hints are stored for the node; 0 if they no longer are. */
    int64_t window_left_ms;
} hint_backlog;
/* Lists the nodes that are down or have hints, in the arena. */
unsigned backlog_list_hints(coordinator *c, const ring *r, arena *a, const hint_backlog **ret);

/* The logged batches and view updates that the last replay could not complete. */
typedef struct batch_backlog {
    unsigned n;
    int64_t oldest_us; /* wall clock */
} batch_backlog;
batch_backlog backlog_get_batches(const coordinator *c);

typedef struct build_backlog {
    uuid table; /* of the index, or the view itself */
    /* The name of the index, or NULL for a view. Valid until the caller suspends. */
    const char *index;
    uint64_t done_bytes;
} build_backlog;
/* Finds an index or materialized view whose build is running or next. Returns false if all are
 * built. */
bool backlog_find_build(coordinator *c, build_backlog *ret);
