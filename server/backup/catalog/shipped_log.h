/* shipped_log.h: the commit logs that continuous backup has uploaded.
 *
 *   log/<host id>/<number>-<complete>-<uploaded>   a segment; a node's numbers have no gaps
 *   log/<host id>/status                           how far the node's log is complete
 *
 * Thread: functions that take a task block; results are in its arena.
 * Format: docs/internals/formats.md, "backup".
 */
#pragma once
#include "server/backup/catalog/catalog.h"
#include "server/backup/catalog/log_status.h"
#include "storage/format/segment.h"

typedef struct log_object {
    uint64_t number;
    int64_t complete_ms; /* segments with lower numbers hold every record up to this time */
    int64_t uploaded_ms;
} log_object;

const char *log_prefix(const uuid *host, arena *a);
const char *log_object_name(const uuid *host, const log_object *o, arena *a);
const char *log_number_prefix(const uuid *host, uint64_t number, arena *a);
const char *log_status_name(const uuid *host, arena *a);

typedef struct host_log {
    uuid host;
    log_status status; /* status.next is 0 if there is no status */
    unsigned n;
    log_object *objects;        /* by number */
    const char *unreadable;     /* why its status cannot be used, if it has one */
    int64_t joined_ms, left_ms; /* in a cluster_log_of: when it was in the ring */
} host_log;
/* host_log_read reads the status and the list of objects of a node's uploaded commit log, and needs
 * only its host. host_log_write_status uploads the status. Both are a task_fn whose arg is a
 * host_log. */
int host_log_read(backup_task *t, void *arg);
int host_log_write_status(backup_task *t, void *arg);

typedef struct cluster_log {
    unsigned n;
    host_log *hosts;
} cluster_log;
/* All logs in the destination. */
int cluster_log_read_all(backup_task *t, cluster_log *ret);
/* The statuses of the backup's nodes, and of the members that they name. It lists no segments, and
 * adds to what *all has. */
int cluster_log_read_statuses(backup_task *t, const backup_manifest *m, cluster_log *all);
/* Selects from *all the logs of the backup's nodes, and of all nodes that have shared a ring with
 * them. */
cluster_log cluster_log_of(const cluster_log *all, const backup_manifest *m, arena *a);
host_log *cluster_log_find(const cluster_log *l, const uuid *host); /* NULL: none */

typedef struct logged_mutation {
    const record *record;
    int64_t time_ms; /* when the node logged it */
    uuid table;
    bytes encoded; /* valid during the call */
} logged_mutation;
typedef int logged_fn(backup_task *t, void *arg, const logged_mutation *m);
/* Checks a segment, and calls fn for each of its mutations, unless fn is NULL. */
int log_object_read(backup_task *t, const char *name, logged_fn *fn, void *arg);
