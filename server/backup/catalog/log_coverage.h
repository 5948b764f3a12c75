/* log_coverage.h: which part of each node's commit log continues a backup, and how far the logs
 * have every write at QUORUM.
 *
 * A hole is a period in which a node was in the ring, and whose records the destination may lack. A
 * write is in the logs as long as fewer nodes have a hole than it had to reach.
 *
 * Thread: pure; results are in the arena.
 */
#pragma once
#include "server/backup/catalog/shipped_log.h"

/* Where a backup begins in one node's log, by that node's clock. */
typedef struct log_start {
    int64_t at_ms;
    int64_t replay_ms; /* a little earlier: the backup has what was logged before */
    unsigned first;    /* the first object that may hold a later record */
    int64_t whole_ms;  /* the objects from `first` on hold every record after this time */
} log_start;
log_start host_log_start(const host_log *l, const backup_manifest *m);

typedef struct log_hole {
    const host_log *log;
    int64_t from_ms, to_ms; /* from_ms is exclusive */
    const char *why;
    /* The name, or name prefix, of the missing or damaged object; otherwise NULL. */
    const char *object;
} log_hole;

typedef struct log_holes {
    const cluster_log *logs;
    const backup_manifest *backup;
    arena *arena;
    unsigned n;
    log_hole *p;
} log_holes;

/* Returns the holes that the log statuses show. A clock that was wrong at at_ms also causes a hole;
 * pass 0 if there is no such time. */
log_holes log_holes_find(const cluster_log *logs, const backup_manifest *m, int64_t at_ms,
                         arena *a);
/* Returns the end index of the objects that hold the node's records from the backup's start up to
 * until_ms. Adds a hole for each missing object. */
unsigned log_holes_select(log_holes *all, const host_log *l, int64_t until_ms);
void log_holes_add_damaged(log_holes *all, const host_log *l, const log_object *o, const char *why);

/* The time up to which the logs continue the backup, if so many nodes may have a hole at once. */
int64_t log_holes_end(const log_holes *all, unsigned tolerated);
/* A task_fn; arg is a catalog. Sets the ends of the backups that logs continue, by the
 * statuses alone. It blocks. */
int catalog_find_windows(backup_task *t, void *arg);
/* Whether the hole counts just after this time. */
bool log_hole_follows(const log_hole *h, int64_t ms);
/* Names the node and the reason. */
const char *log_hole_text(const log_holes *all, const log_hole *h);
