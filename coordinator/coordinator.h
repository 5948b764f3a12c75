/* coordinator.h: the path of every request: which replicas, how many answers, what if too few.
 *
 * The coordinator makes a replica plan from a ring snapshot and a consistency level, asks the
 * replicas, of which this node may be one, counts answers, and says exactly what was missing
 * (Unavailable, timeouts and failures with numbers and write type).
 *
 * It also holds the two snapshots that everybody works from, schema and ring.
 *
 * Owner:   one per node. Thread: any worker; schema changes run on worker 0 (the functions hop).
 * Errors:  ERR_UNAVAILABLE (required, alive), ERR_WRITE_TIMEOUT, ERR_READ_TIMEOUT, ERR_..._FAILURE,
 *          and storage's.
 */
#pragma once
#include "coordinator/placement/proximity.h"
#include "gossip/ring.h"
#include "model/consistency.h"
#include "model/mutation.h"
#include "model/read/read.h"
#include "model/schema/table_history.h"
#include "runtime/request.h"
#include "storage/storage.h"

typedef struct coordinator coordinator;

typedef struct coordinator_options {
    storage *storage;
    const node_info *info;
    ring *ring;                  /* first snapshot; a reference is taken */
    const table_draft *virtuals; /* tables answered by functions (schema_build) */
    unsigned n_virtuals;
    int64_t read_timeout_us, range_timeout_us, write_timeout_us, truncate_timeout_us;
    int64_t counter_timeout_us, cas_timeout_us;
    proximity_options proximity;
    bool auto_snapshot;                /* before TRUNCATE and DROP */
    const char *fail_writes_keyspace;  /* its writes fail on this node; NULL: none. Outlives us */
    const struct hints_options *hints; /* hints.h; NULL: none are kept */
    const struct auto_repair_options *repair; /* repair.h; NULL: never by itself */
    uint32_t tombstones_max; /* reads fail that meet so many; not of system keyspaces. 0: none */
    size_t mutation_max;     /* bytes of a mutation; 0: 16 MiB */
} coordinator_options;

/* Loads the schema from storage. */
int co_fn coordinator_open(env *e, const coordinator_options *o, coordinator **ret, err_info *err);
coordinator *coordinator_close(coordinator *c);
/* At the start, once the storage has named its tables: drops those that an earlier run had begun
 * to drop. */
void co_fn coordinator_finish_drops(coordinator *c);

/* ---- snapshots: references for the caller ---- */
schema *coordinator_schema(coordinator *c, env *e);
/* Is it that one? Every execution of a prepared statement asks. */
bool coordinator_has_schema(coordinator *c, env *e, const schema *s);
ring *coordinator_ring(coordinator *c, env *e);
/* The newest schema, from any thread (storage names its directories by it). */
schema *coordinator_newest_schema(coordinator *c);
/* When a table was created; if that is not recorded, when it was last altered. Worker 0. */
int64_t coordinator_table_created_us(coordinator *c, const table *t);
const node_info *coordinator_info(coordinator *c);
storage *coordinator_storage(coordinator *c);
struct hints *coordinator_hints(coordinator *c); /* NULL: none are kept */
void coordinator_publish_ring(coordinator *c, ring *r);

/* ---- other nodes ---- */
/* Answers their questions and asks them: sets the handlers of the data and schema verbs. Before
 * messaging_start. */
struct messaging;
void coordinator_serve(coordinator *c, struct messaging *m);
/* This node is a replica and has yet to get its rows again: it refuses what others ask that depends
 * on them, for some may not have heard. Any thread. */
void coordinator_withhold(coordinator *c, bool on);
/* Between these, on worker 0, it also writes the batches that died coordinators have left here, and
 * delivers hints. Stop after messaging_stop; a second time it does nothing. */
void coordinator_start(coordinator *c);
void co_fn coordinator_stop(coordinator *c);
/* Takes over another node's schema (it announced another version than ours). */
int co_fn coordinator_pull_schema(coordinator *c, request *rq, const char *peer);

/* ---- data ---- Each step has its own timeout, or the request's deadline if that is sooner. ----
 */
typedef enum write_kind {
    WRITE_SIMPLE,
    WRITE_BATCH, /* logged: all of it or nothing, whichever node dies */
    WRITE_UNLOGGED_BATCH,
    /* Of counter tables: cells with CELL_COUNTER hold an increment (counter_increment), which a
     * replica, this node if it is one, adds to its shard under the key's lock, mutation by
     * mutation; a batch is not atomic. Two rows of one mutation must not have the same clustering.
     * Other cells and deletions are written as ever. */
    WRITE_COUNTER,
    WRITE_CAS
} write_kind;

typedef struct write_request {
    const mutation *const *mutations;
    const keyspace *const *keyspaces; /* that each of them is in */
    size_t n;
    consistency cl;
    write_kind kind;
    bool later; /* nobody waits until it is done */
} write_request;
int co_fn coordinate_write(coordinator *c, request *rq, const write_request *w);
bytes counter_increment(arena *a, int64_t n);

typedef struct read_request {
    const keyspace *keyspace;
    const read_command *command; /* one partition or a range */
    consistency cl;
} read_request;
/* The result lives in the request's arena. */
int co_fn coordinate_read(coordinator *c, request *rq, const read_request *q, read_result **ret);
/* Several, side by side; the first error of all. */
int co_fn coordinate_reads(coordinator *c, request *rq, const read_request *q, unsigned n,
                           read_result **ret);
/* How many of them gain by that: one, where nobody else is asked. */
unsigned coordinator_reads_at_once(coordinator *c, env *e);
typedef enum request_kind {
    REQUEST_READ,
    REQUEST_SCAN,
    REQUEST_WRITE,
    REQUEST_SERIAL_READ,
    REQUEST_CAS,
    REQUEST_KINDS
} request_kind;
/* How long the requests of this kind took so far, in microseconds: all, or those of one table.
 * Any thread. */
void coordinator_get_latencies(coordinator *c, request_kind kind, estimated_histogram *ret);
void coordinator_get_table_latencies(coordinator *c, const uuid *table, request_kind kind,
                                     estimated_histogram *ret);
uint64_t coordinator_latency_sum_us(coordinator *c, request_kind kind);
/* Reads so far whose replicas did not agree. */
uint64_t coordinator_blocking_repairs(const coordinator *c);
/* Reads so far of a table that asked one replica more (speculative_retry). Any thread. */
uint64_t coordinator_speculative_retries(coordinator *c, const uuid *table);
int co_fn coordinate_truncate(coordinator *c, request *rq, const table *t);

/* Before one is made. ERR_NOT_SUPPORTED: a live node is of a release that has no indexes. */
int co_fn coordinate_check_indexes(coordinator *c, request *rq);
/* Likewise for a materialized view. */
int co_fn coordinate_check_views(coordinator *c, request *rq);
int co_fn coordinate_check_functions(coordinator *c, request *rq);
/* Before a column family is made whose names are composites as one value. ERR_NOT_SUPPORTED: a live
 * node is of a release that would order them by their bytes. */
int co_fn coordinate_check_composites(coordinator *c, request *rq);
/* What is built of secondary indexes now; keyspace is empty: nothing. */
typedef struct index_progress {
    uuid id;
    char keyspace[64], table[64], index[256];
    bool is_view;         /* `index` names a materialized view */
    uint64_t done, total; /* bytes of rows */
} index_progress;
void coordinator_get_index_progress(coordinator *c, index_progress *ret);
/* Indexes anew what the table holds here; name: NULL: in all its indexes. Worker 0. */
int co_fn coordinator_rebuild_index(coordinator *c, request *rq, const uuid *table,
                                    const char *name);
/* Rows come into a table past its writers, or have come (done): its indexes are built again, and
 * serve meanwhile. Worker 0. */
void co_fn coordinator_index_import(coordinator *c, const uuid *table, bool done);
/* Is it built on this node? */
bool coordinator_has_built(coordinator *c, const index_def *ix);
bool coordinator_has_built_view(coordinator *c, const table *view);
/* The index whose entries are in that table; NULL: there is none. */
const index_def *coordinator_find_index(const schema *s, const uuid *id, const table **ret_table);

/* Would this level have enough live replicas for a write of the key? For statements that must say
 * Unavailable before doing anything else. */
int coordinate_check(coordinator *c, request *rq, const keyspace *ks, bytes key, consistency cl);

/* What the replicas of a key say of their disks: that of the fullest. */
disk_usage coordinator_fullest_disk(coordinator *c, env *e, const keyspace *ks, bytes key);

/* A conditional write reads, decides and writes, as one step for all that come this way. */
typedef struct cas_request {
    const table *table;
    bytes key;
    const read_command *command; /* what there is to know of the partition; NULL: nothing */
    consistency serial, commit;
    int64_t after_us; /* what is written has at least this timestamp */
    /* What is to be written, with this timestamp; nothing: the condition does not hold. Called
     * again when others came first. The arena is the request's. */
    int co_fn (*decide)(void *arg, read_result *present, int64_t timestamp_us,
                        const mutation **ret);
    void *arg;
} cas_request;
/* ERR_WRITE_TIMEOUT, ERR_WRITE_FAILURE: it may have been written or not. */
int co_fn coordinate_cas(coordinator *c, request *rq, const cas_request *q, bool *ret_applied);

/* ---- schema changes ---- */
/* A change reads the newest schema, decides, and gives mutations of system_schema tables; changes
 * are serialized on worker 0, so that `decide` sees what it changes. decide: 0 to go on (with no
 * mutations: nothing to do), or an error. It must not suspend. Afterwards the new snapshot is
 * published to all workers before this returns. */
typedef struct schema_moment {
    const schema *schema;
    int64_t timestamp_us; /* of the change: newer than all before it, even if the clock is not */
    int64_t now_us;
    int32_t now_s;
    schema_reach reach;
} schema_moment;
typedef struct schema_change {
    int (*decide)(void *arg, request *rq, const schema_moment *now, mutations *ret);
    void *arg;
} schema_change;
int co_fn coordinate_schema_change(coordinator *c, request *rq, const schema_change *ch);
/* fn runs on the env that subscribed, after each schema publish or ring publish. */
typedef struct snapshot_watch {
    void (*fn)(void *arg);
    void *arg;
    env *env;
    list link;
} snapshot_watch;
void coordinator_watch(coordinator *c, snapshot_watch *w);
void coordinator_unwatch(coordinator *c, snapshot_watch *w);
