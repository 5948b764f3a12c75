/* stream_internal.h: the state that the streaming files share. A session (stream.c) plans the
 * missing ranges in rounds, and jobs (stream_receive.c) fetch them.
 *
 * Thread: worker 0, except for the sender's side.
 */
#pragma once
#include "coordinator/internal.h"
#include "coordinator/stream/received.h"
#include "coordinator/stream/stream.h"
#include "coordinator/stream/stream_plan.h"
#include "gossip/messaging.h"
#include "runtime/background.h"

enum { STREAM_LANES = 8 }; /* the jobs that a session runs at once */

typedef enum stream_direction {
    STREAM_SENDING,
    STREAM_RECEIVING,
    STREAM_DIRECTIONS
} stream_direction;

/* Spaces the pages of one direction while the node serves requests. */
typedef struct stream_pacer {
    co_mutex turn;
    int64_t next_us;  /* when the next page may begin */
    bool met_request; /* since the last page */
} stream_pacer;

/* The node's streaming state, in both directions. */
typedef struct streams {
    bool stopping, rebuilding; /* worker 0 only, like the next three */
    co_mutex publishing;       /* held while SSTables are published or a table is truncated */
    list tables;               /* the tables being received */
    received received;         /* the progress of stream_gained_ranges and stream_lost_ranges */
    uint64_t received_for;     /* the change that `received` belongs to (transition.first_epoch) */
    const struct stream_session *gaining; /* the session of stream_gained_ranges, while it runs */
    pthread_mutex_t lock;
    struct {
        _Atomic uint64_t bytes_per_s; /* outbound; 0: no limit */
        int64_t next_us;              /* when the next page may be sent; under `lock` */
    } limits[STREAM_LIMITS];
    vec(stream_progress) progress; /* under `lock` */
    stream_checkpointer checkpointer;
    int64_t saved_us;   /* when `received` was last saved */
    co_event resumed;   /* ends the pause between two rounds */
    list windows;       /* the windows that peers are reading (stream_windows.c) */
    background keepers; /* one coroutine for each window; after the stop, none is opened */
    stream_pacer pacers[STREAM_DIRECTIONS];
    int64_t looked_us, yield_until_us; /* stream_yields */
} streams;

/* A table that is being received. */
typedef struct stream_table {
    list link; /* in streams.tables */
    const struct stream_session *of;
    const table *table;
    uuid received_as; /* its id in `received` */
    unsigned jobs;
    bool failed;    /* some ranges must be requested again */
    bool truncated; /* since the round began, so no older data is needed */
    uint64_t bytes, left_bytes;
    uint64_t section_bytes; /* the part of `bytes` that arrived as SSTable sections */
    /* `sized` counts the senders whose data left_bytes includes. */
    unsigned senders, sized;
} stream_table;

typedef struct stream_job stream_job;

/* Some ranges of a table, to be compared with one replica. */
typedef struct stream_comparison {
    const table *table;
    uuid received_as;
    uint16_t replica;
    range_list *list; /* a reference */
} stream_comparison;

typedef struct stream_session {
    coordinator *c;
    env *env;
    stream_goal goal;
    const rebuild_scope *scope; /* STREAM_REBUILD */
    uint64_t change;            /* STREAM_GAINED: the transition's first_epoch */
    received *received;
    bool wait_for_down; /* see stream_plan_input */
    /* A sender was incomplete in some round, so all replicas are compared. */
    bool doubts_senders;
    gained_stream *gained;     /* STREAM_GAINED */
    bool is_partial;           /* see stream_plan */
    uint64_t compared_rows;    /* of this node */
    int64_t all_down_since_us; /* 0: a sender is up */
    unsigned failures;
    err_info obstacle;    /* why the last round has failed */
    uint64_t obstacle_at; /* bytes + compared_rows at the end of that round */
    uint64_t bytes;
    int64_t began_s;
    int64_t logged_us;            /* when progress was last logged */
    const keyspace *last_skipped; /* the last keyspace whose skipped ranges were logged */
    /* The current round. */
    arena arena;
    ring *ring;
    schema *schema;
    vec(stream_job *) jobs;             /* not started yet */
    vec(stream_comparison) comparisons; /* they run once no job is left */
    unsigned busy;                      /* lanes that are running a job */
    const char *awaited; /* the replicas that it waits for, as text, if a table waits */
    co_event changed;
    int result; /* an error that ends the round */
    err_info why;
} stream_session;

/* Adds a job that fetches a table's missing ranges from one sender. Takes over the list's
 * reference. */
void stream_add_job(stream_session *x, stream_table *t, const stream_source *s, range_list *list);
/* Runs all jobs of the round, several at a time. */
void co_fn stream_run_jobs(stream_session *x);
/* Saves the progress: now, or only if the last save is some seconds old. */
void co_fn stream_save_progress(stream_session *x, bool now);
/* Returns ERR_CANCELLED if the node is stopping or the topology change has ended; otherwise 0. */
int stream_check_cancelled(const stream_session *x, err_info *err);

/* For nodetool netstats: adds p->bytes and p->left_bytes to the totals of its peer and table. */
void stream_add_progress(coordinator *c, const stream_progress *p);
/* The bytes that a job has left after a page. An estimate that runs out early stays above 0. */
static inline uint64_t stream_left_after(uint64_t left_bytes, size_t page_bytes, bool is_last)
{
    return is_last ? 0 : left_bytes > page_bytes ? left_bytes - page_bytes : 1;
}
/* Estimates the total bytes of a table that this round will receive. Senders that have not reported
 * their size count as the mean of the others. */
static inline uint64_t stream_expected_bytes(const stream_table *t)
{
    uint64_t known = t->bytes + t->left_bytes;
    return t->sized ? known + known / t->sized * (t->senders - t->sized) : 0;
}

/* ---- the sender's side ---- */

/* Checks a request for a table's data, and completes the transactions that it must include. */
int co_fn stream_accept_order(coordinator *c, request *rq, const message *q, const stream_order *o);
void stream_record_sent(coordinator *c, const char *peer, const stream_order *o, size_t bytes,
                        uint64_t left_bytes);
/* Closes the windows of a table (NULL: of all) once no request uses them. Worker 0. */
void stream_close_windows(streams *s, const uuid *table);

/* ---- stream_pace.c ---- */

/* Whether this node has served a request lately. Worker 0. */
bool stream_yields(coordinator *c);
/* Call stream_begin_turn and stream_end_turn around the local work on one page. That work must not
 * wait for a peer. Any worker. */
typedef struct stream_turn {
    coordinator *c;
    stream_direction direction;
    bool yields;
    int64_t began_us;
} stream_turn;
stream_turn co_fn stream_begin_turn(coordinator *c, stream_direction d);
void co_fn stream_end_turn(stream_turn *t);
/* These return the page size that a receiver asks for, and the page size that a sender produces. */
uint32_t stream_wanted_bytes(bool yields);
uint32_t stream_page_bytes(const coordinator *c, const stream_turn *t, uint32_t wanted);
/* The size of the next window of a job. */
uint64_t stream_window_bytes(const coordinator *c, uint64_t left_bytes);
/* Waits until the limits allow sending this many bytes to the peer. */
void co_fn stream_throttle(coordinator *c, env *e, const char *peer, size_t bytes);
