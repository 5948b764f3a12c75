/* repair_internal.h: a node's repair state, for commands and for automatic repair. */
#pragma once
#include "coordinator/internal.h"
#include "coordinator/repair/repair_compare.h"
#include "runtime/background.h"

typedef struct repairs {
    coordinator *c;
    auto_repair_options options;
    bool options_changed; /* since the last automatic check began */
    unsigned last_number, n_jobs;
    list jobs;              /* oldest first */
    background tasks;       /* in the stopped state until repairs_start */
    const table *automatic; /* being repaired without a command, or NULL */
    uint64_t epoch;         /* the ring's epoch at the last automatic check */
    /* The time of the node's start or last topology change. A view that was last repaired before it
     * is due for repair. */
    int64_t views_due_us;
    co_event wake; /* wakes automatic repair */
} repairs;

/* A repair command. */
typedef struct repair_job {
    list link;
    repairs *all;
    repair_status status;
    repair_request q;
    arena arena;
    schema *schema;
    ring *ring;
    repair_sessions sessions;
    const table **tables;
    unsigned n_tables;
    repair_sums *sums; /* by table */
    atomic_bool stop;
    vec(char *) lines;
    /* The current session. */
    const repair_session *session;
    uuid session_id;
    unsigned jobs_begun; /* in all sessions */
    repair_sums total;
    err_info why; /* the first failure */
} repair_job;

repairs *repairs_new(coordinator *c, const auto_repair_options *o); /* o may be NULL */
repairs *repairs_free(repairs *all);                                /* returns NULL */
void repairs_start(coordinator *c);
void co_fn repairs_stop(coordinator *c); /* a second call does nothing */

/* repair_auto.c: the coroutine of automatic repair, which runs until repairs_stop. */
void co_fn repair_auto_loop(void *arg);

/* ---- repair_history.c ----
 * Records commands in system_distributed, as Cassandra 4.1 does. The repair waits for these writes,
 * but continues if they fail. */
void co_fn repair_history_begin(repair_job *j);
void co_fn repair_history_end(repair_job *j, const err_info *why); /* NULL: success */
/* For the current session: the start of all its tables, and the end of one. */
void co_fn repair_history_begin_session(repair_job *j);
void co_fn repair_history_end_table(repair_job *j, const table *t, const err_info *why);
