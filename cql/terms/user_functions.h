/* user_functions.h: calls of user-defined functions and aggregates. */
#pragma once
#include "cql/terms/term.h"

/* Whether t calls a user-defined function of the keyspace that it names, or else of the table's
 * keyspace. If the name is also native, a native function of Cassandra 4.1 takes precedence, then a
 * user-defined function that accepts these arguments, then a newer native function. */
bool co_fn term_is_user_call(compiler *c, const ast_term *t);
int co_fn compile_user_call(compiler *c, const ast_term *t, const type *to, const term **ret);
/* Returns the call qualified with its keyspace, as results show it. Returns any other term
 * unchanged. */
const ast_term *co_fn user_call_named(compiler *c, const ast_term *t);
/* Returns the result type, or NULL if no function accepts these arguments. */
const type *co_fn user_call_type(compiler *c, const ast_term *t);

/* TERM_USER_CALL */
int co_fn eval_user_call(const term *t, exec *x, bytes *ret);
/* TERM_AGGREGATE of AGG_USER; the state stays in `a`. */
int co_fn feed_user_aggregate(const term *t, exec *x, aggregate_state *st, arena *a);
int co_fn finish_user_aggregate(const term *t, exec *x, const aggregate_state *st, bytes *ret);
