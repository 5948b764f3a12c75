/* stream_internal.h: what the files of streaming share. A session (stream.c) plans in rounds what
 * is missing, and jobs (stream_receive.c) fetch it.
 *
 * Thread: worker 0, except for the sender's side.
 */
#pragma once
#include "coordinator/internal.h"
#include "coordinator/stream/received.h"
#include "coordinator/stream/stream.h"
#include "coordinator/stream/stream_plan.h"
#include "gossip/messaging.h"

/* The node's streaming state, in both directions. */
typedef struct streams {
    bool stopping, rebuilding; /* worker 0's, like the next three */
    co_mutex publishing;       /* held while SSTables are published or a table is truncated */
    list tables;               /* that are being received */
    received received;         /* by stream_gained_ranges, so far */
    uint64_t received_for;     /* this change (transition.h: began) */
    pthread_mutex_t lock;
    struct {
        _Atomic uint64_t bytes_per_s; /* outbound; 0: no limit */
        int64_t next_us;              /* when the next page may leave; `lock` */
    } limits[STREAM_LIMITS];
    vec(stream_progress) progress; /* `lock` */
    stream_checkpointer keeper;
    int64_t saved_us; /* when `received` was last saved */
    co_event resumed; /* ends the pause between two rounds */
} streams;

/* A table that is being received. */
typedef struct stream_table {
    list link; /* in streams.tables */
    const struct stream_session *of;
    const table *table;
    uuid received_as; /* its id in `received` */
    unsigned jobs;
    bool failed;    /* something of it has to be asked for again */
    bool truncated; /* meanwhile: there is nothing old any more */
    uint64_t bytes;
} stream_table;

typedef struct stream_job stream_job;

typedef struct stream_session {
    coordinator *c;
    env *env;
    stream_goal goal;
    const char *dc;  /* AGAIN: from there; NULL: from anywhere */
    uint64_t change; /* GAINS by this one (transition.h: began) */
    received *received;
    bool patient;  /* senders that are down are waited for */
    bool no_rows;  /* only the Paxos state */
    int64_t at_us; /* since when no sender is up; 0: one is */
    unsigned failures;
    uint64_t bytes;
    int64_t logged_us;        /* when progress was last logged */
    const keyspace *left_out; /* the last one whose skipped ranges were logged */
    /* A round. */
    arena arena;
    ring *ring;
    schema *schema;
    vec(stream_job *) jobs; /* not started yet */
    unsigned busy;          /* lanes that do one */
    co_event changed;
    int result; /* this node cannot go on */
    err_info why;
} stream_session;

/* Adds a job: what is missing of a table, from one sender. Takes over the reference. */
void stream_add_job(stream_session *x, stream_table *t, const stream_source *s, range_list *list);
/* All jobs of the round, several at a time. */
void co_fn stream_run_jobs(stream_session *x);
/* Saves the progress: now, or only if the last save is some seconds old. */
void co_fn stream_save_progress(stream_session *x, bool now);
/* 0, or why this node must not go on. */
int stream_check_cancelled(const stream_session *x, err_info *err);

/* From a node that does not know STREAM_ENTRIES (stream_rows.c): all of the ranges. */
int co_fn stream_receive_rows(coordinator *c, const char *sender, const stream_table *t,
                              key_ranges r, err_info *err);

/* For nodetool netstats: adds p->bytes and p->left_bytes to the totals of its peer and table. */
void stream_add_progress(coordinator *c, const stream_progress *p);
/* This node's limit is off. Streaming then takes no rests on a busy core (env_give_way), which its
 * own pages keep busy. */
bool stream_is_unthrottled(const coordinator *c);
/* Waits until so many bytes may leave to that node. */
void co_fn stream_throttle(coordinator *c, env *e, const char *peer, size_t bytes);
