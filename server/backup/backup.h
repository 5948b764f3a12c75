/* backup.h: backups of the whole cluster, and restores. See docs/operate/backup-restore.md.
 *
 * The node that receives a request leads a job (jobs/job.h), which claims every node and has them
 * run steps. The nodes exchange data only through the destination (destination/destination.h),
 * whose objects catalog/ describes.
 *
 * Owner:  one per node. Thread: worker 0.
 * Errors: ERR_INVALID: a bad request, or backup_destination is not set. A job has its own result.
 */
#pragma once
#include "server/backup/jobs/health.h"
#include "server/backup/jobs/job.h"

backups *backups_new(node *n);
backups *backups_free(backups *b); /* returns NULL */
/* Call this after the coordinator has opened. */
void co_fn backups_start(backups *b);
/* Stops the jobs for good, without waiting. */
void backups_interrupt(backups *b);
/* Like backups_interrupt, but waits for the jobs. The commit log is still uploaded. */
void co_fn backups_stop(backups *b);
/* After the storage was drained, and before it closes: ends the continuous backup. */
void co_fn backups_close(backups *b);

/* Starts a job, or finds the same restore running. *ret is a reference. */
int co_fn backups_run(backups *b, const job_order *order, job **ret, err_info *err);
/* Returns the i-th of this node's running and recent jobs, newest first, or NULL if there is no
 * such job. */
const job *backups_job_at(const backups *b, size_t i);

/* Reads all manifests into the request's arena. */
int co_fn backups_list(backups *b, request *rq, catalog *ret);
