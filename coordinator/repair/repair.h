/* repair.h: the replicas of a keyspace made equal, as somebody asked for it or by itself.
 *
 * A command takes the ranges that this node is a replica of, sorted by who the others are: each
 * such part is a session, which compares table after table (repair_compare.h). When a range was
 * equal on all its replicas, each of them remembers since when (repaired.h).
 *
 * A materialized view is also compared with its table (repair_view.h). A command that names one of
 * the two repairs both.
 *
 * By itself, every node repairs the ranges of which it is the first replica, so often that a
 * deletion reaches every replica before any of them may forget it (repair_auto.c).
 *
 * Owner:   the coordinator; commands run until coordinator_stop.
 * Thread:  worker 0.
 */
#pragma once
#include "coordinator/coordinator.h"

typedef enum repair_order {
    REPAIR_PARALLEL,   /* all replicas look at the same part at the same time */
    REPAIR_SEQUENTIAL, /* one after the other */
    REPAIR_DC_PARALLEL /* one of each data center */
} repair_order;

typedef struct repair_names {
    const char *const *p;
    unsigned n; /* 0: all */
} repair_names;

typedef struct repair_request {
    const char *keyspace;
    repair_names tables;
    repair_names dcs, hosts; /* whose replicas take part */
    bool primary_range;      /* only where this node is the first replica */
    bytes start, end;        /* tokens: only (start, end]; null: all */
    repair_order order;
    unsigned threads;         /* tables at a time */
    bool preview;             /* only look */
    bool pull;                /* write here only */
    bool force;               /* without those that are down */
    bool alone;               /* also ranges without other replicas; set for materialized views */
    bool ignore_unreplicated; /* no error if this node does not replicate (start, end] */
} repair_request;

typedef enum repair_state { REPAIR_RUNNING, REPAIR_DONE, REPAIR_FAILED } repair_state;

/* A session, or a job: the work on one table in one session. */
typedef struct repair_step {
    uuid id, session;
    const char *table; /* NULL in a session */
    repair_names ranges, participants;
    int64_t began_us, ended_us; /* as in repair_status */
    const char *error;
} repair_step;
enum { REPAIR_JOBS_LISTED = 1024 }; /* of one command */

typedef struct repair_status {
    unsigned number;
    uuid id;
    repair_state state;
    const char *keyspace;
    int64_t began_us, ended_us;           /* wall clock; ended_us is 0 while it runs */
    uint64_t rows_compared, rows_written; /* this node's; to all together */
    unsigned parts_done, parts;           /* a part is one table in one session */
    const char *error;                    /* why it failed, or NULL; valid like `lines` */
    unsigned n_lines;
    char *const *lines; /* what it has said, for people; valid until the caller suspends */
    /* Valid like `lines`: the steps that have begun; of the jobs, the latest in any order. */
    repair_names tables;
    unsigned n_sessions, n_jobs;
    repair_step *sessions, *jobs;
} repair_status;

/* Begins and returns. *ret_number 0: nobody else has the keyspace's rows, there is nothing to do.
 * ERR_NOT_FOUND: no such keyspace or table; ERR_INVALID. */
int repair_begin(coordinator *c, const repair_request *q, unsigned *ret_number, err_info *err);
/* Those that run, and the last that have ended; in the arena, oldest first. */
unsigned repair_list(coordinator *c, arena *a, repair_status *const **ret);
/* ERR_NOT_FOUND. */
int repair_find(coordinator *c, unsigned number, repair_status *ret, err_info *err);
/* The table that automatic repair is working on, or NULL; valid until the caller suspends. */
const table *repair_automatic_table(coordinator *c);
/* The ones with this id (NULL: all) end soon; returns how many. */
unsigned repair_cancel(coordinator *c, const uuid *id);

/* How far a table is repaired, of what this node has of it. */
typedef struct repair_summary {
    bool replicated; /* others have copies */
    double share;    /* of its ranges that were ever repaired, 0 ... 1 */
    int64_t
        repaired_at_us; /* since when all of it was equal on all replicas, wall clock; 0: never */
} repair_summary;
int co_fn repair_summarize(coordinator *c, request *rq, const table *t, repair_summary *ret);

/* ---- by itself ---- */
typedef struct auto_repair_options {
    bool enabled;
    int64_t delay_us; /* after the start */
    int64_t check_us; /* how often it looks whether something is due */
    int64_t
        interval_us; /* at most between two repairs; half of a table's gc_grace if that is less */
    unsigned pause_factor; /* as long as it has worked, it rests, so many times */
} auto_repair_options;
