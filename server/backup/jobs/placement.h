/* placement.h: which keys a node holds, and whether the nodes of a job hold enough replicas.
 *
 * Thread: worker 0.
 */
#pragma once
#include "coordinator/placement/local_ranges.h"
#include "server/backup/jobs/job.h"

/* Returns ERR_SCHEMA_DISAGREEMENT if this node's ring has a different version. */
int ring_check_version(backup_task *t, uint64_t version);
/* How many replicas may be missing, so that the others have every write at QUORUM. */
static inline unsigned replication_tolerance(const replication *rep)
{
    return (unsigned)replication_total(rep) / 2;
}
/* Whether a backup copies the SSTables of this keyspace, and of this table. */
bool keyspace_is_backed_up(const keyspace *ks);
bool table_is_backed_up(const table *t);
/* Returns the lowest replication_tolerance of the keyspaces that a backup copies, or UINT_MAX if
 * there are none. */
unsigned schema_tolerance(const schema *s);

/* The keyspaces whose writes at QUORUM may be only on nodes that the job has lost. */
typedef struct shortfall {
    unsigned n, n_ranges;
    const char **keyspaces; /* may be extended with array_add */
    const char *text;       /* names the nodes and the ranges */
} shortfall;
/* ERR_UNAVAILABLE, with that text, if no keyspace with tables is complete. *ret has the
 * result of the job's last call or zeros, so that a range is listed once. */
int job_find_shortfall(job *j, shortfall *ret);
