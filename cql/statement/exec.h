/* exec.h: one execution of a statement: the request, bound values, clocks, warnings.
 *
 * Owner:  the stack of who executes. What is allocated lives in the request's arena.
 * Thread: one coroutine's.
 */
#pragma once
#include "cql/statement/pace.h"
#include "cql/statement/statement.h"

typedef struct exec {
    cql *q;
    request rq;
    cql_client *client;
    const query *query;
    const statement *s;
    const bytes *values; /* by marker */
    unsigned n_values;
    int64_t now_us;
    int32_t now_s;
    int64_t timestamp_us; /* default write timestamp; NO_TIMESTAMP until asked for */
    const struct read_result *serial_read; /* with conditions: what they were found to hold in */
    /* What a SELECT clause is evaluated for: a row, and at the end the states of all aggregates. */
    const struct row_values *row;
    const struct aggregate_state *states;
    const struct masks *masks; /* for a role without UNMASK; NULL: values are returned as stored */
    /* INSERT JSON: the object read last, and what it was read of. */
    const struct term *json_source;
    const bytes *json_bound, *json_values;
    pace pace;
    struct batch_reads *batch_reads; /* while a batch is evaluated (modify.h); else NULL */
    struct transaction *transaction; /* that reads belong to (transact.h); else NULL */
    const bytes *references;         /* of a transaction: their values (terms/references.h) */
    map *row_cache; /* of a transaction, whose statements share rows (row_values.h); else NULL */
    const struct partition_keys *keys; /* of a write in a transaction (modify.h); else NULL */
    uint32_t list_elements;            /* that a serial write has added so far */
    /* What users' functions have taken for this page: time, and steps while the clock stood still.
     */
    int64_t script_ns;
    unsigned script_steps;
    const function_def *slow_function; /* the first that passed the warning threshold, or NULL */
    unsigned n_warnings;               /* for the client */
    const char *const *warnings;
    bool warned_tombstones, warned_capped;
    bool superuser; /* guardrails do not apply */
} exec;

/* The table that a name in the statement means; NULL: there is none. */
const table *table_named(exec *x, const statement *s, const ast_name *name);
/* The statement's default timestamp: the client's, or a fresh one. */
int64_t exec_timestamp(exec *x);
/* n fresh microseconds, never given out before by this node's CQL. Returns the first. */
int64_t cql_next_timestamp(cql *q, env *e, unsigned n);

/* ---- warnings and limits (limits.c) ---- */
void exec_warn(exec *x, const char *text); /* text: of the arena, or static */
/* Of a batch that is not conditional; each mutation is a partition of one table, whose repeated
 * rows may be merged. ERR_INVALID: too large. */
int co_fn check_batch(exec *x, bool logged, mutation *const *ms, const table *const *tables,
                      size_t n);
/* Warns the client and the log, once for each statement, if a read met too many tombstones. */
void warn_of_tombstones(exec *x, uint32_t live, uint32_t met);
