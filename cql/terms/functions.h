/* functions.h: CQL's native scalar functions, including operators and casts. Each is resolved by
 * its arguments (resolve.c), and run according to its signature. */
#pragma once
#include "cql/statement/exec.h"

#define FUNCTION_ARGS_MAX 4

typedef struct function function;
struct function {
    const char *name; /* as shown */
    char op;          /* the sign of an operator; else 0 */
    type_kind result;
    unsigned n_args;
    type_kind args[FUNCTION_ARGS_MAX];
    /* args: as many as the signature says; none is null unless takes_null. */
    int (*run)(const function *f, exec *x, const bytes *args, bytes *ret);
    bool takes_null;
    /* Set when a call is resolved. Generic functions have these in place of result and args. */
    const type *returns, *types[FUNCTION_ARGS_MAX];
};
typedef int function_run(const function *f, exec *x, const bytes *args, bytes *ret);

/* These find the nth overload of a name, an operator or a cast's target type. They return false
 * after the last one. */
bool function_named(bytes name, unsigned nth, function *ret);
bool function_operator(char op, unsigned nth, function *ret);
bool function_negation(unsigned nth, function *ret);
bool function_cast(type_kind to, unsigned nth, function *ret);

/* Returns the target type of cast_as_<type>, or NULL for any other name. */
const type *function_cast_target(bytes name);
/* Whether this is the name of a native function of Cassandra 4.1. User-defined functions may have
 * the names that were added later. */
bool function_is_classic(bytes name);

/* Runs a resolved function. A null argument gives null, unless the function takes it. */
int co_fn function_apply(const function *f, exec *x, const bytes *args, bytes *ret);

/* Reports the error "... failed: <why>", for a function that cannot be applied to its arguments. */
int function_fails(const function *f, exec *x, const char *why);

/* ---- generics.c ---- */
bool function_is_generic(bytes name);
/* Finds the mask_* function for a column; n_args includes the column's value. The function uses
 * only the request of an exec. Returns ERR_INVALID if there is no such mask, or it does not accept
 * that type or that many arguments. */
int function_mask(const request *rq, bytes name, const type *column_type, unsigned n_args,
                  function *ret);

/* ---- masks.c ---- */
function_run run_mask_null, run_mask_default, run_mask_replace;
function_run run_mask_inner, run_mask_outer, run_mask_hash;

/* ---- collection_functions.c ---- */
function_run run_map_keys, run_map_values, run_collection_count;
function_run run_collection_min, run_collection_max, run_collection_sum, run_collection_avg;

/* ---- format_functions.c ---- */
function_run run_format_bytes, run_format_time;

/* ---- math_functions.c ---- */
bool function_math(bytes name, unsigned nth, function *ret);

/* ---- times.c ---- */
function_run run_now, run_uuid, run_current, run_to_ms, run_edge_uuid;
function_run run_floor, run_floor_time, run_add_duration;

typedef enum aggregate_kind {
    AGG_NONE,
    AGG_COUNT_ROWS,
    AGG_COUNT,
    AGG_MIN,
    AGG_MAX,
    AGG_SUM,
    AGG_AVG,
    /* The first row's value, for an operand that appears next to an aggregate in one term. */
    AGG_FIRST,
    AGG_USER /* user_functions.h */
} aggregate_kind;
aggregate_kind aggregate_find(bytes name);
