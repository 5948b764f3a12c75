/* compiler.h: a statement being analysed against a schema snapshot.
 *
 * Every compile_* takes the compiler, a piece of the syntax tree, and gives a piece of the plan.
 * Errors: ERR_INVALID and others with Cassandra's sentences.
 */
#pragma once
#include "cql/statement/pace.h"
#include "cql/statement/statement.h"

typedef struct compiler {
    cql *q;
    const schema *schema;
    const char *keyspace; /* "" none */
    request rq;           /* the client's, but with the statement's arena */
    const table *table;   /* that the statement is about */
    unsigned n_markers;
    column_spec *markers;
    bool selecting;        /* in a SELECT clause: terms may have columns in them */
    unsigned n_aggregates; /* met there */
    unsigned n_functions;  /* of the users': called in the statement */
    function_use *functions;
    bool as_stored;                /* it names columns that only the table under a pivot has */
    bool selects_captured;         /* it may name what terms/cdc_columns.h lists */
    bool names_hidden;             /* and has named a hidden column */
    struct references *references; /* in a transaction (terms/references.h); else NULL */
    pace pace;
    map calls, scripts; /* what user_functions.c has resolved and compiled */
    map generics;       /* what generics.c has resolved */
} compiler;

/* cql_parse for a client's text: yields, and stops at the request's memory limit. */
int co_fn statement_parse(const request *rq, bytes text, arena *a, const ast_statement **ret);

/* Finds the table a statement names. ERR_INVALID: no keyspace, no such keyspace or table. */
int compile_table(compiler *c, const ast_name *name, const table **ret);
/* As above, where writing is meant: ERR_UNAUTHORIZED for system keyspaces. */
int compile_writable_table(compiler *c, const ast_name *name, const table **ret);
/* Goes from a super column family to its pivot, unless the statement is about what is stored. A
 * column that only the stored table has sets as_stored: the statement is to be compiled again. */
void compile_pivot(compiler *c);
/* A column that CQL may name; ERR_INVALID "Undefined column name ...". */
int compile_column(compiler *c, const ast_ident *name, const column **ret);
