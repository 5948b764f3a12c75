/* survey.h: the leader's first reading of the commit logs for a point in time. It finds the changes
 * of the schema and the roles, the truncations, the imports, the damaged segments, and where Paxos
 * was at work.
 *
 * Thread: these block. Results are in the task's arena.
 */
#pragma once
#include "base/map.h"
#include "server/backup/catalog/log_coverage.h"
#include "server/backup/restore/replay.h"

/* What a segment has of Paxos. The times of ballots are in microseconds. */
typedef struct segment_summary {
    int64_t last_ms;            /* when its last record was logged */
    int64_t oldest_accepted_us; /* INT64_MAX: it has no accepted proposal */
    int64_t newest_accepted_us, newest_ballot_us;
} segment_summary;

/* A run of the plan's segments. */
typedef struct surveyed_host {
    const host_log *log;
    unsigned first, end;
    /* Its last Paxos checkpoint well before the point in time: no older ballot was open then. */
    int64_t checkpoint_ms, checkpoint_ballot_us;
    /* For decisions_find: no older ballot was open on this host; INT64_MAX: no ballot was open. */
    int64_t since_us;
} surveyed_host;

/* All settings that a keyspace was given. */
typedef struct keyspace_history {
    bool was_durable, was_not_durable;
    unsigned least_tolerance; /* replication_tolerance; UINT_MAX: its replication was not set */
} keyspace_history;

/* A write to system_auth that has passed mutation_check. */
typedef struct role_change {
    int64_t logged_ms;
    /* The write precedes the backup, and a later write may be in an object that the survey does not
     * read, because each worker has its own segments. */
    bool may_lack_successor;
    mutation m;
} role_change;

typedef struct log_survey {
    const backup_manifest *backup;
    replay_plan *plan;      /* has at_ms; gets the events, and all segments that were read */
    mutations *schema_rows; /* gets the logged changes */
    /* Results. */
    cluster_log logs;
    log_holes holes;
    int64_t skew_ms;            /* the times of two trusted nodes differ by less */
    surveyed_host *hosts;       /* one for each log */
    segment_summary *summaries; /* one for each segment */
    map keyspaces; /* names to their keyspace_history, if they were altered after the backup */
    unsigned n_role_changes;
    role_change *role_changes;
} log_survey;

/* A task_fn; arg is the survey. */
int survey_logs(backup_task *t, void *arg);

/* decisions.c: a task_fn; arg is the finished survey. Reads the segments around the point in time
 * again. Sets `decided` in the plan's segments to the Paxos proposals that the point in time
 * includes, although the logs lack some of their mutations by then. */
int decisions_find(backup_task *t, void *arg);
