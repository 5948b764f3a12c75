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
#include "storage/format/segment.h"

typedef struct log_status {
    int64_t since_ms, until_ms; /* every record of this period is uploaded, */
    uint64_t next;              /* in segments below this number */
    unsigned n_members;
    uuid *members; /* of the ring at that time */
} log_status;

typedef struct log_object {
    uint64_t number;
    int64_t complete_ms; /* segments with lower numbers hold every record up to this time */
    int64_t uploaded_ms;
} log_object;

const char *log_object_name(const uuid *host, const log_object *o, arena *a);
int log_status_write(backup_task *t, const uuid *host, const log_status *s);
bool log_status_decode(bytes encoded, arena *a, log_status *ret);

typedef struct host_log {
    uuid host;
    log_status status; /* next is 0: there is none */
    unsigned n;
    log_object *objects; /* by number */
} host_log;
int host_log_read(backup_task *t, const uuid *host, host_log *ret);

/* The logs of a backup's nodes, and of all that have shared a ring with them. */
typedef struct cluster_log {
    unsigned n;
    host_log *hosts;
} cluster_log;
int cluster_log_read(backup_task *t, const backup_manifest *m, cluster_log *ret);

/* The time up to which the logs continue the backup, if so many nodes may be missing. */
int64_t cluster_log_end(const cluster_log *l, const backup_manifest *m, unsigned tolerated);
/* The objects [*ret_first, *ret_end) hold the node's records from the backup up to at_ms.
 * ERR_CORRUPT: one is missing. */
int host_log_select(backup_task *t, const host_log *l, const backup_id *id, int64_t at_ms,
                    unsigned *ret_first, unsigned *ret_end);
/* Deletes the segments that neither this backup nor a later one needs. */
int host_log_purge(backup_task *t, const host_log *l, const backup_id *oldest);

typedef struct logged_mutation {
    const record *record;
    int64_t time_ms; /* when the node logged it */
    uuid table;
    bytes encoded; /* valid during the call */
} logged_mutation;
typedef int logged_fn(backup_task *t, void *arg, const logged_mutation *m);
/* Calls fn for each mutation of a segment that was logged up to at_ms. */
int log_object_read(backup_task *t, const char *name, int64_t at_ms, logged_fn *fn, void *arg);
