/* functions.h: CQL's native functions of single values. Operators and casts are functions as well:
 * all are found by what they are called with (resolve.c), and run by what their signature says.
 */
#pragma once
#include "cql/statement/exec.h"

#define FUNCTION_ARGS_MAX 3

typedef struct function function;
struct function {
    const char *name; /* as shown */
    char op;          /* the sign of an operator; else 0 */
    type_kind result;
    unsigned n_args;
    type_kind args[FUNCTION_ARGS_MAX];
    /* args: as many as the signature says, none null. */
    int (*run)(const function *f, exec *x, const bytes *args, bytes *ret);
};
typedef int function_run(const function *f, exec *x, const bytes *args, bytes *ret);

/* The nth one of a name, an operator's sign, or a cast's target; false after the last. */
bool function_named(bytes name, unsigned nth, function *ret);
bool function_operator(char op, unsigned nth, function *ret);
bool function_negation(unsigned nth, function *ret);
bool function_cast(type_kind to, unsigned nth, function *ret);

/* The sentence "... failed: <why>" for a function whose values do not allow it. */
int function_fails(const function *f, exec *x, const char *why);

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
    AGG_FIRST, /* of what stands beside an aggregate in one term */
    AGG_USER   /* user_functions.h */
} aggregate_kind;
aggregate_kind aggregate_find(bytes name);
