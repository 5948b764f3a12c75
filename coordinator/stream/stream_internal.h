/* stream_internal.h: what the files of streaming share: rounds (stream.c), which plan what is
 * missing, and jobs (stream_take.c), which get it.
 *
 * Thread: worker 0, but what gives.
 */
#pragma once
#include "coordinator/internal.h"
#include "coordinator/stream/stream.h"
#include "coordinator/stream/stream_plan.h"
#include "coordinator/stream/taken.h"
#include "gossip/messaging.h"

/* Ranges that are taken over, by this node or from it. */
typedef struct streams {
    bool stopping, rebuilding; /* worker 0's, like the next three */
    co_mutex keeping;   /* held while what came is published, and while a table is truncated */
    list tables;        /* that are taken over now: stream_internal.h */
    taken taken;        /* by coordinator_take_over, so far */
    uint64_t taken_for; /* this change (transition.h: began) */
    pthread_mutex_t lock;
    struct {
        _Atomic uint64_t bytes_per_s; /* given, at most; 0: no limit */
        int64_t next_us;              /* when the next page may leave; `lock` */
    } limits[STREAM_LIMITS];
    vec(stream_progress) progress; /* `lock` */
    taken_keeper keeper;
    int64_t kept_us;  /* when it kept `taken` last */
    co_event resumed; /* somebody does not want to wait */
} streams;

/* A table that is taken over now. */
typedef struct stream_table {
    list link; /* in streams.tables */
    const struct taking *of;
    const table *table;
    uuid taken_as; /* what `taken` calls it */
    unsigned jobs;
    bool failed;    /* something of it has to be asked for again */
    bool truncated; /* meanwhile: there is nothing old any more */
    uint64_t bytes;
} stream_table;

typedef struct stream_job stream_job;

typedef struct taking {
    coordinator *c;
    env *env;
    stream_wish wish;
    const char *dc;  /* AGAIN: from there; NULL: from anywhere */
    uint64_t change; /* GAINS by this one (transition.h: began) */
    taken *taken;
    bool patient;  /* who is down is waited for */
    bool no_rows;  /* only what is known of decisions */
    int64_t at_us; /* since when there is nobody left to ask; 0: there is */
    unsigned failures;
    uint64_t bytes;
    int64_t said_us;          /* how far it is */
    const keyspace *left_out; /* some of its rows are: that was said */
    /* A round. */
    arena arena;
    ring *ring;
    schema *schema;
    vec(stream_job *) jobs; /* that nobody does yet */
    unsigned busy;          /* lanes that do one */
    co_event changed;
    int result; /* this node cannot go on */
    err_info why;
} taking;

/* What is missing of a table, from one giver. Takes over the reference. */
void stream_add_job(taking *x, stream_table *t, const stream_source *s, range_list *list);
/* All jobs of the round, several at a time. */
void co_fn stream_run_jobs(taking *x);
/* Keeps what has come for the next life; now and then is enough. */
void co_fn stream_keep_taken(taking *x, bool now);
/* 0, or why this node must not go on. */
int stream_may_go_on(const taking *x, err_info *err);

/* From a node that does not know STREAM_ENTRIES (stream_rows.c): all of the ranges. */
int co_fn stream_take_rows(coordinator *c, const char *giver, const stream_table *t, key_ranges r,
                           err_info *err);

/* For nodetool netstats: so many bytes have come or gone just now; what is left differs by so many.
 */
void stream_note(coordinator *c, const stream_progress *p);
/* Waits until so many bytes may leave to that node. */
void co_fn stream_leave_in_time(coordinator *c, env *e, const char *peer, size_t bytes);
