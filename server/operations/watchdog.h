/* watchdog.h: the last resort for a stop that does not end.
 *
 * If a stop makes no progress for WATCHDOG_PATIENCE_US, the watchdog logs what it waits for, syncs
 * the commit log and has the process ended. The next start replays that log. A running flush, an
 * archived commit log segment and each further step count as progress.
 *
 * Owner:  the caller of node_shut_down.
 * Thread: worker 0.
 */
#pragma once
#include "server/core/node.h"

enum { WATCHDOG_PATIENCE_US = 30000000 };

/* What a stop waits for, in order. */
typedef enum stop_step {
    STOP_START,
    STOP_CLIENTS,
    STOP_CLUSTER,
    STOP_MANAGEMENT,
    STOP_DRAIN,
    STOP_LOGS,
    STOP_CLOSE /* the storage is drained, and may be freed at any time */
} stop_step;

typedef struct watchdog watchdog;

/* The callback must end the process. `durable` is true if the disk has all acknowledged writes. */
typedef void watchdog_fn(void *arg, bool durable);

watchdog *watchdog_start(node *n, watchdog_fn *give_up, void *arg);
/* Notes the next step. Does not return once the watchdog has given up. NULL is fine. */
void co_fn watchdog_enter(watchdog *w, stop_step step);
watchdog *co_fn watchdog_stop(watchdog *w); /* returns NULL */
