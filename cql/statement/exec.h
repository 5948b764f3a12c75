/* exec.h: one execution of a statement: the request, bound values, clocks, warnings.
 *
 * Owner:  the caller's stack. Allocations live in the request's arena.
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
    /* For a conditional write: the rows against which its conditions held. */
    const struct read_result *serial_read;
    /* The input for evaluating a SELECT clause: a row, and at the end the states of all
     * aggregates. */
    const struct row_values *row;
    const struct aggregate_state *states;
    const struct masks *masks; /* for a role without UNMASK; NULL: values are returned as stored */
    /* For INSERT JSON: the source term and bound values of the last parsed object, and its column
     * values. */
    const struct term *json_source;
    const bytes *json_bound, *json_values;
    pace pace;
    struct batch_reads *batch_reads; /* while a batch is evaluated (modify.h); else NULL */
    /* The transaction that reads belong to (transact.h), or NULL. */
    struct transaction *transaction;
    /* The values of a transaction's references (terms/references.h). */
    const bytes *references;
    map *row_cache; /* of a transaction, whose statements share rows (row_values.h); else NULL */
    const struct partition_keys *keys; /* of a write in a transaction (modify.h); else NULL */
    /* The number of list elements that a serial write has added so far. */
    uint32_t list_elements;
    /* The time that user-defined functions have used for this page, and the steps that they ran
     * while the clock did not advance. */
    int64_t script_ns;
    unsigned script_steps;
    const function_def *slow_function; /* the first that passed the warning threshold, or NULL */
    unsigned n_warnings;               /* for the client */
    const char *const *warnings;
    bool warned_tombstones, warned_capped;
    bool superuser; /* guardrails do not apply */
} exec;

/* Returns the table that a name in the statement refers to, or NULL if there is none. */
const table *table_named(exec *x, const statement *s, const ast_name *name);
/* The statement's default timestamp: the client's, or a fresh one. */
int64_t exec_timestamp(exec *x);
/* Reserves n consecutive timestamps that this node's CQL layer has never used. Returns the
 * first. */
int64_t cql_next_timestamp(cql *q, env *e, unsigned n);

/* ---- warnings and limits (limits.c) ---- */
void exec_warn(exec *x, const char *text); /* text: of the arena, or static */
/* Checks the limits of a batch that is not conditional. Each mutation is a partition of one table,
 * whose repeated rows may be merged. Returns ERR_INVALID if the batch is too large. */
int co_fn check_batch(exec *x, bool logged, mutation *const *ms, const table *const *tables,
                      size_t n);
/* Warns the client and the log, once for each statement, if a read met too many tombstones. */
void warn_of_tombstones(exec *x, uint32_t live, uint32_t met);
