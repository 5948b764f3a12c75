/* internal.h: what the coordinator's files share. */
#pragma once
#include <pthread.h>
#include <stdatomic.h>

#include "base/tally.h"
#include "base/vec.h"
#include "coordinator/coordinator.h"
#include "coordinator/placement/plan.h"
#include "coordinator/placement/proximity.h"

/* One worker's part: touched only on that worker's thread. */
typedef struct coordinator_worker {
    schema *schema;
    ring *ring;
    bool all_logged;    /* no keyspace of `schema` needs a look before a write to storage */
    bool indexed;       /* some table of `schema` has an index */
    bool viewed;        /* or a materialized view */
    bool placed;        /* `ring` is what gossip says, not only this node */
    unsigned turn;      /* of the writes that begin now: replica_wait_for_writes */
    unsigned writes[2]; /* that run, by their turn */
    unsigned n_schemas; /* so far */
    unsigned gathers;   /* questions to replicas that are not settled */
    co_event gathered;  /* none is left */
    proximity proximity;
    map paces;                      /* speculation.c */
    struct table_latencies *latest; /* latencies.c, as the next two */
    map latencies;
    estimated_histogram took_us[REQUEST_KINDS];
    tally took_sum_us[REQUEST_KINDS];
} __attribute__((aligned(64))) coordinator_worker;

/* The rounds that write batches whose coordinators did not (batchlog.c); worker 0. */
typedef struct batchlog_rounds {
    bool running, stopping;
    co_event wake, ended;
} batchlog_rounds;

/* When a table was truncated here the last time; truncations.h. */
typedef struct truncated_table {
    uuid id;
    int64_t begun_us, since_us; /* the newest that has begun, and that is done: their times */
    int64_t until_us;           /* then nobody insists on it any more */
} truncated_table;

/* Secondary indexes and views that are not built yet, or have to be again (indexes.h). */
typedef struct unbuilt_index {
    uuid id;
    bool serves;   /* all the same */
    bool again;    /* there are other rows since its build began */
    bool followed; /* a view: writers tell it what changes */
} unbuilt_index;
typedef struct index_builds {
    bool running, stopping; /* worker 0's, like the next two */
    co_event wake, ended;
    _Atomic unsigned n_waiting;
    vec(uuid) taking;           /* tables, as often as files come into them; worker 0 */
    vec(unbuilt_index) waiting; /* `lock` */
    index_progress progress;    /* `lock` */
} index_builds;

/* repair_summary.c */
typedef struct repair_summaries {
    map by_table;
    token_ring *placed; /* the tokens that they hold for; a reference */
    uint64_t changes;   /* of system.ilion_repairs */
} repair_summaries;

struct open_proposal;
enum { COORDINATOR_MAGIC = 0x434f4f52 };

struct coordinator {
    int magic;
    env *home; /* worker 0 */
    storage *storage;
    struct messaging *messaging; /* NULL: a node that is always alone */
    struct hints *hints;         /* NULL: none are kept */
    const node_info *info;
    const table_draft *virtuals;
    unsigned n_virtuals;
    /* timeouts.h */
    _Atomic int64_t read_timeout_us, range_timeout_us, write_timeout_us, truncate_timeout_us;
    _Atomic int64_t counter_timeout_us, cas_timeout_us;
    uint32_t tombstones_max;
    size_t mutation_max; /* bytes */
    bool auto_snapshot;
    const char *fail_writes_keyspace;
    atomic_bool withheld;        /* coordinator_withhold */
    _Atomic unsigned sampled;    /* kinds that samples.h counts, as bits; mostly 0 */
    coordinator_worker *workers; /* by worker index */
    struct key_lock *keys;
    struct key_lock *promises; /* held while this node, as a replica, agrees to a proposal */
    struct key_lock *viewed;   /* held while it changes rows that a materialized view has, too */
    struct uncommitted *uncommitted;
    /* Somebody must, for its coordinator does not: paxos.h. */
    int co_fn (*finish_proposal)(struct coordinator *c, request *rq, const struct open_proposal *p);
    /* How far this node is with a view: "STARTED", "SUCCESS"; NULL: the view is gone. Worker 0. */
    void co_fn (*tell_view_status)(struct coordinator *c, const table *view, const char *status);
    _Atomic int64_t ballot_us;     /* of the newest that this node has made */
    _Atomic int64_t counter_clock; /* the newest given to a shard */
    _Atomic uint64_t blocking_repairs;
    co_mutex changing;      /* schema changes, on worker 0 */
    bool schema_behind;     /* rows were written that the newest schema may not have; `changing` */
    int64_t last_change_us; /* the newest timestamp in the schema; `changing` */
    struct schema_sync *schema_sync; /* schema/schema_internal.h */
    batchlog_rounds batchlog;
    struct streams *streams; /* stream_internal.h */
    struct samples *samples;
    struct auto_repair_options *auto_repair;
    struct repairs *repairs; /* between coordinator_start and _stop; worker 0 */
    index_builds indexes;
    pthread_mutex_t lock; /* guards what follows */
    schema *newest;
    list watches;
    map retries;   /* speculation.c */
    map latencies; /* latencies.c */
    repair_summaries repaired;
    vec(truncated_table) truncated;
};

/* ---- snapshots.c ---- */
/* The workers begin with the system's own schema. */
void snapshots_begin(coordinator *c, const coordinator_options *o);
void snapshots_end(coordinator *c);
/* Makes a snapshot the one that every worker sees; takes over the reference. Waits for all. */
void co_fn coordinator_publish_schema(coordinator *c, env *e, schema *s);
/* Tells storage what those tables want of it that another snapshot (NULL: none) has not. */
void coordinator_set_tables(coordinator *c, const schema *old, const schema *new);
/* Before a table's rows go: keeps them when auto_snapshot is on and there are any. Worker 0. */
int co_fn coordinator_auto_snapshot(coordinator *c, const char *why, uuid table, const char *name,
                                    err_info *err);
int co_fn coordinator_load_schema(coordinator *c, request *rq, schema **ret);

/* ---- what requests share ---- */
/* Then they tell samples.h what they do. */
static inline bool coordinator_is_sampled(const coordinator *c)
{
    return __builtin_expect(atomic_load_explicit(&c->sampled, memory_order_relaxed), 0);
}
/* When a step that may take so long has to be done. */
static inline int64_t coordinator_deadline(const request *rq, int64_t timeout_us)
{
    int64_t own = env_mono_us(rq->env) + timeout_us;
    return own < rq->deadline ? own : rq->deadline;
}
/* How many have answered when a request ends for want of more. */
typedef struct answer_count {
    consistency cl;
    unsigned received, need, failures;
} answer_count;
/* Too few replicas have answered in time; too many have answered with an error. */
int coordinator_timeout(err_info *err, int code, const answer_count *n);
int coordinator_failure(err_info *err, int code, const answer_count *n);
/* The same where this node is the only replica; code: why it has failed. */
int coordinator_failure_here(coordinator *c, request *rq, int code, const answer_count *n);
const char *write_kind_name(write_kind k); /* "BATCH" */

/* ---- writes ---- (write.c, counter.c, counter_lead.c) */
/* To the replicas, of which this node may have done its share already. */
int co_fn write_replicate(coordinator *c, request *rq, const write_request *w, bool done_here);
int co_fn counter_write(coordinator *c, request *rq, const write_request *w);
/* One mutation with increments: on this node, which is a replica; or wherever they may be done. */
int co_fn counter_add_here(coordinator *c, request *rq, const write_request *w);
int co_fn counter_lead(coordinator *c, request *rq, const write_request *w);
int counter_timeout(coordinator *c, request *rq, const write_request *w);

void co_fn view_status_tell(coordinator *c, const table *view, const char *status);

/* ---- reads ---- (replica_read.c, range.c) */
enum { READS_AT_ONCE = 32 }; /* of one request */
typedef struct replicated_read {
    const read_request *request;
    const read_command *command; /* the request's, or a part of its range */
    replica_plan plan;           /* made */
} replicated_read;
int co_fn read_replicated(coordinator *c, request *rq, const replicated_read *q, read_result **ret);
int co_fn read_ring_range(coordinator *c, request *rq, const read_request *q, read_result **ret);

/* ---- schema ---- */
struct schema_sync *schema_sync_new(void);
void schema_sync_free(struct schema_sync *s);
void schema_sync_serve(coordinator *c, struct messaging *m);

/* ---- handlers of verbs ---- (the others': replica.h, promises.h) */
struct message;
int co_fn truncate_take(void *arg, request *rq, const struct message *q, buf *reply);
int co_fn counter_take(void *arg, request *rq, const struct message *q, buf *reply);
int co_fn hints_take(void *arg, request *rq, const struct message *q, buf *reply);
int co_fn stream_give(void *arg, request *rq, const struct message *q, buf *reply);
int co_fn stream_give_rows(void *arg, request *rq, const struct message *q, buf *reply);
int co_fn place_check(void *arg, request *rq, const struct message *q, buf *reply);
int co_fn repair_digest(void *arg, request *rq, const struct message *q, buf *reply);
int co_fn repaired_take(void *arg, request *rq, const struct message *q, buf *reply);
/* Of a client's write, before it is encoded. ERR_TOO_LARGE. */
int co_fn write_check_size(const coordinator *c, request *rq, const mutation *const *ms, size_t n);
