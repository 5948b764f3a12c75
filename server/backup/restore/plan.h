/* plan.h: what a restore takes from which backup, and the definitions that it creates.
 *
 * Owner: the leader's job, in whose arena it lives. Thread: worker 0.
 */
#pragma once
#include "server/backup/catalog/saved_schema.h"
#include "server/backup/jobs/job.h"
#include "server/backup/restore/order.h"

typedef struct planned_keyspace {
    const keyspace *source;
    const char *name;
    options replication; /* that it has in this cluster, or will get */
} planned_keyspace;

typedef struct restore_plan {
    job *job;
    backup_manifest manifest;
    saved_schema saved;
    schema *source; /* at the point in time; a reference */
    unsigned n_keyspaces;
    planned_keyspace *keyspaces;
    restore_order order;
} restore_plan;

/* lead.c */
job_fn lead_restore;

/* plan.c: reads the destination, and fills in all but `job`. The job holds its claims. */
int co_fn restore_plan_make(restore_plan *p);

/* definitions.c */
/* Sets the ids of the targets that exist. ERR_INVALID: a name belongs to a view. */
int definitions_find(restore_plan *p);
/* ERR_INVALID: an existing type or table cannot hold the backup's rows. */
int definitions_check(restore_plan *p);
/* Creates what is missing, after dropping what is replaced, and sets the ids of all targets. */
int co_fn definitions_apply(restore_plan *p);
