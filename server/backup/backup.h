/* backup.h: backups of the whole cluster, and restores. See docs/operate/backup-restore.md.
 *
 * The node that receives a request leads a job (jobs/job.h). It claims every node, so one job runs
 * at a time, and has them run steps (jobs/member.h). The nodes exchange data only through the
 * destination (destination/destination.h), whose objects catalog/ describes.
 *
 * Owner:  one per node. Thread: worker 0.
 * Errors: ERR_INVALID: a bad request, or backup_destination is not set. A job has its own result.
 */
#pragma once
#include "server/backup/catalog/catalog.h"

typedef struct backups backups;

backups *backups_new(node *n);
backups *backups_free(backups *b); /* returns NULL */
/* After the coordinator has opened. */
void co_fn backups_start(backups *b);
/* Stops jobs and steps for good, without waiting. */
void backups_interrupt(backups *b);
/* The same, and waits. The commit log is still uploaded. */
void co_fn backups_stop(backups *b);
/* After the storage was drained, and before it closes: ends the continuous backup. */
void co_fn backups_close(backups *b);

/* For storage_options.archiving.ship; arg is the node. */
int co_fn backups_ship_segment(void *arg, const char *path, uint64_t size, err_info *err);
/* Imported rows are not in the commit log, so a point-in-time restore must know of the import. */
void co_fn backups_note_import(backups *b, const uuid *table);

/* ---- jobs ---- */

typedef enum job_kind { JOB_BACKUP, JOB_RESTORE, JOB_VERIFY, JOB_DELETE } job_kind;
typedef enum restore_mode { RESTORE_REFUSE, RESTORE_MERGE, RESTORE_REPLACE } restore_mode;

typedef struct job_order {
    job_kind kind;
    const char *name; /* of the backup; NULL: chosen by the job */
    bool scheduled;
    /* Of a restore. NULL: all keyspaces, all tables, the same name. */
    const char *keyspace, *table, *as_keyspace, *as_table;
    int64_t at_ms; /* the point in time; 0: none */
    restore_mode mode;
} job_order;

typedef struct job job;
typedef struct job_view {
    uint64_t number;
    const job_order *order;
    const char *name; /* NULL: not chosen yet */
    bool running;
    const char *error; /* NULL: it has not failed */
    int64_t started_ms;
    uint64_t done_bytes, total_bytes; /* of the running step */
    const char *const *lines;
    size_t n_lines;
} job_view;

/* Starts a job, or finds the same restore running. *ret is a reference. */
int backups_run(backups *b, const job_order *order, job **ret, err_info *err);
void co_fn job_wait(job *j);
job *job_unref(job *j); /* returns NULL */
/* Valid until the caller suspends. */
job_view job_get_view(const job *j);
/* This node's running and recent jobs, the newest first; NULL: there are fewer. */
const job *backups_job_at(const backups *b, size_t i);

/* Reads all manifests into the request's arena. */
int co_fn backups_list(backups *b, request *rq, catalog *ret);

/* ---- health ---- */

typedef struct backup_health {
    int64_t succeeded_ms; /* when the newest backup began; 0: none is known */
    int64_t next_ms;      /* of the schedule; 0: there is none */
    const char *failure;  /* of the last backup; NULL: it succeeded. Valid until a suspension */
    bool overdue;
    int64_t log_until_ms; /* this node's commit log is uploaded up to here; 0: not yet, or off */
    bool log_behind;
} backup_health;
backup_health backups_get_health(const backups *b);
