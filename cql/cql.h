/* cql.h: CQL statements from text to result.
 *
 * Text is parsed (cql/parse), analysed against a schema snapshot into a `statement` (immutable,
 * reference counted, shared by all workers), then executed with bound values. A query without
 * preparing takes the same way. DDL, system tables, DESCRIBE and functions live here too; both
 * front ends (binary protocol, Thrift) use it.
 *
 * Owner:   cql: one per node. A result lives in the request's arena.
 * Thread:  any worker.
 * Errors:  ERR_SYNTAX, ERR_INVALID, ERR_CONFIG, ERR_EXISTS, ERR_UNAUTHORIZED, ERR_UNPREPARED,
 *          ERR_NOT_SUPPORTED, and the coordinator's. Sentences are Cassandra's where it has one.
 */
#pragma once
#include "base/estimated_histogram.h"
#include "coordinator/coordinator.h"
#include "cql/guardrails.h"
#include "model/consistency.h"
#include "runtime/request.h"

typedef struct cql cql;
typedef struct statement statement;

cql *cql_new(coordinator *c, size_t prepared_cache_bytes);
cql *cql_free(cql *q);
/* The last timestamp that this node has issued, or 0. The next one is later. */
int64_t cql_last_timestamp(cql *q);
void cql_set_last_timestamp(cql *q, int64_t timestamp_us);
/* Until this time, each timestamp lies halfway between the present time and it. */
void cql_set_catch_up_time(cql *q, int64_t time_us);
/* Discards what clients wrote to system.size_estimates and system.table_estimates. */
void cql_refresh_size_estimates(cql *q);
/* What becomes of a write that would expire after the last time that can be stored. */
typedef enum overflow_policy { OVERFLOW_REJECT, OVERFLOW_CAP, OVERFLOW_CAP_NOWARN } overflow_policy;
/* Over a warning's threshold the client (cql_result.warnings) and the log hear of it; over a
 * failure's the statement is refused. */
typedef struct cql_limits {
    int64_t batch_warn_bytes, batch_fail_bytes;
    int64_t unlogged_partitions_warn;
    int64_t tombstones_warn;         /* beyond the coordinator's threshold the read fails */
    bool unsafe_expiration;          /* tables may drop expired data that shadows other data */
    bool functions_disabled;         /* nobody makes any */
    _Atomic int keyspace_factor;     /* if a keyspace names none; below 1: by the ring */
    atomic_bool changes_replication; /* ALTER KEYSPACE moves rows by a ring change */
    int64_t function_warn_ms, function_fail_ms; /* for one call; 0: no limit */
    const guardrails *_Atomic guards;           /* NULL: none */
    bool is_strict;   /* strict_cql: clients may use only what Cassandra 5.0 supports */
    bool late_expiry; /* writes may expire after 2038 once all nodes run this release */
    overflow_policy overflow_policy;
    const char *const *memtables; /* the configurations that tables may name, besides "default" */
    size_t n_memtables;
    int64_t annotation_max[ANNOTATION_KINDS]; /* characters of a comment and of a security label */
} cql_limits;
extern const cql_limits cql_limits_default; /* Cassandra's; a new cql has them */
/* Before the first request. */
void cql_set_limits(cql *q, const cql_limits *l);
/* At any time. Guardrails are never NULL again, because a statement may be using them. */
void cql_set_guardrails(cql *q, const guardrails *g);
/* The replication factor of a keyspace that specifies none, and has this many nodes to use. */
int cql_keyspace_factor(const cql *q, unsigned nodes);
void cql_set_keyspace_factor(cql *q, int factor);
bool cql_changes_replication(const cql *q);
void cql_set_changes_replication(cql *q, bool on);
/* The last time at which a write may expire. */
uint32_t cql_max_expiry_s(const cql *q);
/* Drafts of the virtual tables (system.local, peers, ...), to be given to the coordinator. */
const table_draft *cql_virtual_tables(unsigned *ret_n);
/* Some of them, as all of system_views, tell of things that cql/ does not know. Before the first
 * request: who answers them (system/virtual.h), with `around` in hand. NULL: a table is empty. */
typedef struct virtual_rows virtual_rows;
typedef void co_fn virtual_fn(virtual_rows *v);
void cql_set_virtual_tables(cql *q, virtual_fn *(*find)(const char *table), void *around);

/* ---- who may do what (cql/auth) ---- */
typedef struct user user; /* lives as long as the cql; requests name theirs */
typedef enum cidr_mode { CIDR_OFF, CIDR_MONITOR, CIDR_ENFORCE } cidr_mode;
typedef struct auth_params {
    bool login;                 /* clients must log in */
    bool open_system_keyspaces; /* they are granted like other keyspaces */
    bool open_traces;           /* every role may read every trace */
    bool open_indirect_reads;   /* protect_indirect_reads is off */
    bool permissions;           /* users may do what was granted to them, and nothing else */
    bool datacenters;           /* roles may be limited to some data centers */
    bool masking;               /* columns may be given masks */
    cidr_mode cidr;             /* roles may be limited to some networks */
    bool cidr_for_superusers;
    int64_t rights_us; /* for how long a worker relies on what it has read */
    _Atomic int64_t credentials_us;
    int64_t rights_refresh_us; /* age at which rights are read again in the background */
    unsigned cached_logins;    /* roles without a connection that stay cached */
    unsigned bcrypt_cost, max_bcrypt_cost;  /* of new hashes, of any hash; 0: the default */
    unsigned hash_threads, pending_hashes;  /* limits of the bcrypt queue; 0: the default */
    const char *initial_password;           /* of the default role; NULL: "cassandra" */
    consistency read, write;                /* of system_auth */
    const struct external_logins *external; /* cql/auth/login.h; NULL: there are none */
} auth_params;
/* Before the first request. */
void cql_set_auth(cql *q, const auth_params *p);
/* At any time: takes the times and the size of the caches from p. */
void cql_set_auth_caches(cql *q, const auth_params *p);

/* Returns the service level of rq->user (cql/auth/levels.h), or NULL if it has none. rq->user must
 * not be NULL, and the request must have passed access_check. The result is valid until the
 * coroutine suspends. */
const struct role_level *user_level(const request *rq);

/* What a connection remembers between statements. */
typedef struct cql_client {
    char keyspace[64]; /* "" = none; USE sets it */
} cql_client;

typedef enum shape_kind {
    SHAPE_READ,
    SHAPE_AGGREGATE, /* a read of given partitions that uses every row, but returns few */
    SHAPE_WRITE,
    SHAPE_CONDITIONAL,
    SHAPE_SCHEMA_CHANGE,
    SHAPE_OTHER
} shape_kind;

/* What the executions of a statement have in common, whatever their values. Execution leaves it in
 * the request's work. It lives as long as the prepared statement, or else in the request's arena.
 */
typedef struct statement_shape {
    uint64_t id; /* a hash of the kind and the texts; the same on every node */
    shape_kind kind;
    const char *text;             /* without literals */
    const char *keyspace, *table; /* of a batch: one of its tables. "": none */
    uuid table_id;                /* zeros: none */
} statement_shape;
/* Sets the ID. */
void statement_shape_identify(statement_shape *s);

typedef struct statement_info {
    uint8_t id[16];              /* as drivers see it (choose_id) */
    const char *text, *keyspace; /* keyspace: that it was prepared in ("" none) */
    unsigned n_markers;
    const column_spec *markers;
    unsigned n_key; /* indexes of markers that make the partition key, or 0 */
    const uint16_t *key_indexes;
    unsigned n_columns; /* result columns, 0: none (not a SELECT) */
    const column_spec *columns;
    uint8_t columns_id[16];       /* of a kept statement: hash of their names and types */
    bool is_select, is_batchable; /* INSERT, UPDATE, DELETE */
    bool names_row_by_value;      /* the marker key_indexes[0] is the whole primary key */
    statement_shape shape;
} statement_info;
const statement_info *statement_get_info(const statement *s);
statement *statement_ref(statement *s);
statement *statement_unref(statement *s); /* NULL is fine; returns NULL */
/* Is the schema still the one that it was analysed against? */
bool statement_is_fresh(const cql *q, const request *rq, const statement *s);

/* Parses, analyses and keeps it for execute by id (LRU by bytes). *ret: a reference. */
int cql_prepare(cql *q, request *rq, const cql_client *cl, bytes text, statement **ret);
/* ERR_UNPREPARED with the id, which must live as long as the error. So end the statements of a
 * table whose columns have changed or that is gone: clients have to prepare them again, and learn
 * what they mean now. Other changes of the schema go unnoticed. */
int cql_find(cql *q, request *rq, bytes id, statement **ret);
int cql_find_thrift(cql *q, request *rq, int32_t id, statement **ret);

/* What a client sends to be run: a statement, its values, and how. */
typedef struct query {
    bytes text;           /* of cql_query */
    statement *statement; /* of cql_execute; borrowed */
    consistency cl, serial_cl;
    unsigned n_values;
    const bytes *values;  /* null: BYTES_NULL; BYTES_UNSET */
    const bytes *names;   /* or NULL: positional */
    int32_t page_size;    /* 0 or less: no paging */
    bytes paging_state;   /* null: from the start */
    int64_t timestamp_us; /* client's default timestamp, or NO_TIMESTAMP */
    const int32_t *now_s; /* when it is for all that expires; NULL: as the clock says */
} query;

typedef enum result_kind {
    RESULT_VOID,
    RESULT_ROWS,
    RESULT_SET_KEYSPACE,
    RESULT_SCHEMA_CHANGE
} result_kind;

typedef struct cql_result {
    result_kind kind;
    /* rows */
    unsigned n_columns;
    const column_spec *columns;
    size_t n_rows;
    const bytes *values; /* n_rows * n_columns, row by row */
    bytes paging_state;  /* null: no more pages */
    /* set keyspace */
    const char *keyspace;
    /* schema change: "CREATED" "UPDATED" "DROPPED"; "KEYSPACE" "TABLE" "TYPE"; name "" for a
     * keyspace */
    const char *change, *target, *change_keyspace, *change_name;
    unsigned n_warnings;
    const char *const *warnings;
} cql_result;

/* Applies the rate limits and the client's service level to a request that has rq->work, by running
 * request_limit.throttle once. Call it before a request reads or writes rows of a keyspace, and
 * before its timeout begins; statements do so themselves. It does nothing for a system keyspace, so
 * logins and the statements on the schema, on roles and on service levels are exempt too. */
int co_fn cql_admit(request *rq, const char *keyspace, const char **ret_warning);

int co_fn cql_execute(cql *q, request *rq, cql_client *cl, const query *o, cql_result *ret);
/* Parse, analyse, execute; not kept. */
int co_fn cql_query(cql *q, request *rq, cql_client *cl, const query *o, cql_result *ret);

typedef enum batch_type { BATCH_LOGGED, BATCH_UNLOGGED, BATCH_COUNTER } batch_type;
typedef struct batch_entry {
    statement *prepared; /* or NULL */
    bytes text;          /* when not prepared */
    unsigned n_values;
    const bytes *values;
} batch_entry;
/* A batch of the binary protocol. */
typedef struct batch {
    batch_type type;
    size_t n;
    const batch_entry *entries;
    query how; /* consistency levels, timestamp */
} batch;
int co_fn cql_batch(cql *q, request *rq, cql_client *cl, const batch *b, cql_result *ret);

/* What was executed so far, by all. Any thread. */
typedef struct cql_figures {
    uint64_t prepared, evicted; /* statements in the cache; pushed out of it by others */
    uint64_t ran_prepared, ran_text;
    estimated_histogram batch_partitions[BATCH_COUNTER + 1]; /* by batch_type */
} cql_figures;
void cql_get_figures(const cql *q, cql_figures *ret);

/* DDL pieces that Thrift's system_* calls share: validates a draft as CREATE would and makes it.
 * The caller has checked permissions. */
int co_fn cql_create_keyspace(cql *q, request *rq, const keyspace_draft *ks,
                              const table_draft *tables, unsigned n);
int co_fn cql_alter_keyspace(cql *q, request *rq, const keyspace_draft *ks);
int co_fn cql_drop_keyspace(cql *q, request *rq, const char *name);
int co_fn cql_create_table(cql *q, request *rq, const table_draft *t);
/* The table of that name becomes as drafted; it keeps its id. Whoever drafts sees to it that what
 * is stored can still be read. */
int co_fn cql_alter_table(cql *q, request *rq, const table_draft *t);
int co_fn cql_drop_table(cql *q, request *rq, const char *keyspace, const char *name);
/* What makes a table into which a snapshot of this one can be loaded: its user types, itself
 * with its id, the columns that were dropped. */
char *cql_schema_of_snapshot(const table *t, arena *a);
