/* transaction_plan.h: BEGIN TRANSACTION ... COMMIT TRANSACTION as a plan.
 *
 * Each SELECT, INSERT, UPDATE and DELETE in it is a statement of its own, so that permissions,
 * masks and guardrails apply as they do outside. These parts share the transaction's markers and
 * arena.
 */
#pragma once
#include "cql/terms/references.h"

/* One condition of the IF. */
typedef struct transaction_test {
    bool of_row;    /* name IS [NOT] NULL */
    unsigned index; /* the index of the LET if of_row is set, and otherwise of the reference */
    ast_operator op;
    const term *value; /* if NULL, AST_EQ means IS NULL and AST_NE means IS NOT NULL */
    bool value_first;
} transaction_test;

struct transaction_plan {
    /* The parts are the LETs, then the SELECT from a table if there is one, then the writes.
     * n_reads counts the LETs and that SELECT. */
    unsigned n_parts, n_lets, n_reads;
    statement *parts;
    references references; /* a SELECT of references returns the first n_returned */
    unsigned n_returned;
    unsigned n_tests;
    transaction_test *tests;
};

int co_fn compile_transaction(compiler *c, const ast_transaction *ast, statement *s);
/* Whether the value of a reference comes from a masked column. */
bool reference_is_masked(const transaction_plan *p, const reference *r);
