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
    int64_t window_left_ms; /* for which new hints are still stored; 0: none are */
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
    uuid table;        /* of the index, or the view itself */
    const char *index; /* NULL: a view. Valid until the caller suspends */
    uint64_t done_bytes;
} build_backlog;
/* An index or materialized view whose build is running or next. False: all are built. */
bool backlog_find_build(coordinator *c, build_backlog *ret);
