/* coverage.h: the token ranges in which a backup lacks replicas.
 *
 * A replica is incomplete where its node took no part, where its part says so, and where one of its
 * objects is lost. A range is covered if every quorum of its replicas has a complete one.
 *
 * Owner:  the task's arena. Thread: the two task_fn block; coverage_report is for worker 0.
 */
#pragma once
#include "server/backup/jobs/damage.h"
#include "server/backup/jobs/job.h"

typedef struct table_coverage {
    uuid id;
    const char *keyspace;
    const char *name;    /* keyspace.table */
    key_ranges lost;     /* every replica is damaged or missing */
    key_ranges doubtful; /* some replicas are intact, but too few to have every write at QUORUM */
    bool has_no_owner;   /* nodes stored rows, but none was a replica, so all ranges are lost */
} table_coverage;

typedef struct backup_contents {
    const backup_manifest *manifest;
    const map *only; /* the ids of the tables that matter; NULL: all */
    unsigned n_parts;
    backup_part *parts; /* those that could be read */
    lost_objects lost;
    unsigned n_gaps;
    table_coverage *gaps; /* of the tables that are not covered everywhere */
} backup_contents;

/* A task_fn of the contents: reads the parts. One that is damaged or missing is no error. */
int contents_read(backup_task *t, void *arg);
/* Records that an SSTable of a part cannot be used. */
void contents_lose_file(backup_contents *c, part_table *x, const part_file *f, lost_object object,
                        arena *a);
/* A task_fn of the contents: finds the gaps. It reads the schema if any replica is incomplete. */
int contents_assess(backup_task *t, void *arg);
/* Call this after contents_assess. Returns the ranges to restore from a replica. A damaged replica
 * is left out where the others cover its damage, because its remaining SSTables may have rows whose
 * tombstones were only in the lost ones. */
key_ranges contents_trusted(const backup_contents *c, const backup_part *p, const part_table *x,
                            arena *a);

/* Pure. replicas: the total of the table's replication factors. */
table_coverage coverage_compute(const backup_contents *c, const uuid *table, unsigned replicas,
                                arena *a);
/* The whole tokens from the first key of an SSTable to its last. */
key_ranges part_file_span(const part_file *f, partitioner p, arena *a);

/* Lists the lost objects, and the ranges of each gap. */
void coverage_report(job *j, const backup_contents *c);
/* Returns one sentence that describes the lost ranges, or NULL if there are none. Doubtful ranges
 * count in the keyspaces that the manifest calls incomplete, or in all keyspaces if with_doubtful
 * is set. */
const char *coverage_summary(const backup_contents *c, bool with_doubtful, arena *a);
