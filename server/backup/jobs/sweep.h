/* sweep.h: the only way in which a purge deletes an object that may hold data.
 *
 *   unused/cluster/list      the leader's: records, commit logs, and the SSTables of departed nodes
 *   unused/nodes/<host id>   a node's SSTables
 *
 * A list says since when each purge has found an object unused. The object is deleted once that is
 * backup_purge_grace ago, so one wrong listing deletes nothing. A node's list is stale if the node
 * has missed a purge, so its SSTables also wait until the leader has deleted the parts that name
 * them.
 *
 * Owner:  the task's arena. Thread: these block; call them in a task_fn.
 * Format: docs/internals/formats.md, "backup".
 */
#pragma once
#include "base/map.h"
#include "server/backup/catalog/catalog.h"

typedef struct sweep {
    backup_task *task;
    const char *list;
    int64_t now_ms, grace_ms;
    map earlier; /* maps each name to the time (int64_t) since which it has been unused */
    map held;    /* names that are kept, however long they have been unused */
    buf waiting; /* the next list */
} sweep;

const char *sweep_list_of_node(const uuid *host, arena *a);
#define SWEEP_LIST_OF_CLUSTER "unused/cluster/list"

/* Begins a sweep, which deletes the backup objects that stay unused for a grace period, and reads
 * the stored list of unused objects. After a success, call sweep_unused for each unused object, and
 * then sweep_close. */
int sweep_open(sweep *s, backup_task *t, const char *list, bool skips_grace);
/* Deletes the object, or keeps it in the list. */
int sweep_unused(sweep *s, const char *object);
/* Ends a sweep, and stores the new list of unused objects that wait for their deletion. If `result`
 * is an error, it stores nothing and returns that error. */
int sweep_close(sweep *s, int result);
