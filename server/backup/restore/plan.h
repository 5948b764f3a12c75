/* plan.h: what a restore takes from which backup.
 *
 * Owner: the leader's job, in whose arena it lives. Thread: worker 0. Errors: in the job's task.
 */
#pragma once
#include "server/backup/catalog/saved_schema.h"
#include "server/backup/jobs/job.h"
#include "server/backup/restore/order.h"
#include "server/backup/restore/survey.h"

typedef struct planned_keyspace {
    const keyspace *source;
    const char *name;
    options replication; /* the replication that it has, or will get, in this cluster */
} planned_keyspace;

/* What an interrupted run has found at a target before it changed it. */
typedef struct begun_table {
    uuid id;     /* zeros: there was no table */
    bytes masks; /* for each column of the source: vbytes the mask that it planned, or nothing */
} begun_table;

typedef struct restore_plan {
    job *job;
    backup_manifest manifest;
    bool is_own; /* this cluster has taken the backup */
    saved_schema saved;
    int64_t roles_ms; /* the time of saved.roles: from the backup's up to the point in time */
    /* References to the schema at the time of the backup, and at the point in time. */
    schema *at_backup, *source;
    schema *before; /* a reference to this cluster's schema before the first statement */
    unsigned n_keyspaces;
    planned_keyspace *keyspaces;
    restore_order order;
    bool keeps_pin;  /* an earlier run may have to be resumed; see restore_unpin */
    bool resumes;    /* the same command was interrupted after it had begun to change the cluster */
    bool has_opened; /* the tables serve requests, and only the staged files are left to remove */
    map begun;       /* maps each source table id to its begun_table from the interrupted run */
    bytes findings;  /* of this run; see restore_order */
} restore_plan;

/* lead.c */
job_fn lead_restore, lead_abandonment;

/* plan.c: reads the destination, and fills in all but `job`. The job holds its claims. */
int co_fn restore_plan_make(restore_plan *p);
/* The replication of a keyspace of the backup, reduced to fit this cluster. */
options restore_adapt_replication(const job *j, const keyspace *ks, arena *a);

/* choice.c */
/* Sets the plan's manifest and the id of its order. The backup gets a pin, which keeps the
 * retention from deleting it. */
int co_fn restore_choose_backup(restore_plan *p);
/* For a restore that has nothing to resume. The pin lapses by itself if this fails. */
void co_fn restore_unpin(restore_plan *p);

/* point_in_time.c */
/* Has the nodes upload their logs, and reads them. Adds the changes to the plan's saved schema. */
int co_fn point_in_time_read(restore_plan *p, log_survey *ret);
/* After the targets were chosen: checks that the logs have their writes, and completes the plan's
 * replay. Advances the saved roles as far as the logs prove them. */
int co_fn point_in_time_plan(restore_plan *p, log_survey *s);
