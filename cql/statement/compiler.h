/* compiler.h: a statement being analysed against a schema snapshot.
 *
 * Every compile_* takes the compiler, a piece of the syntax tree, and gives a piece of the plan.
 * Errors: ERR_INVALID and others with Cassandra's error messages.
 */
#pragma once
#include "cql/statement/pace.h"
#include "cql/statement/statement.h"

typedef struct compiler {
    cql *q;
    const schema *schema;
    const char *keyspace; /* "" if there is none */
    request rq;           /* the client's, but with the statement's arena */
    const table *table;   /* the statement's table */
    const table *closed;  /* a table of the statement that a restore keeps closed; NULL: none */
    unsigned n_markers;
    column_spec *markers;
    bool selecting;        /* in a SELECT clause: terms may have columns in them */
    unsigned n_aggregates; /* the aggregates found in the SELECT clause */
    unsigned n_functions;  /* the user-defined functions that the statement calls */
    function_use *functions;
    /* The statement names columns that only the stored table has, and not its pivot. */
    bool as_stored;
    bool selects_captured;         /* the statement may name the columns of terms/cdc_columns.h */
    bool names_hidden;             /* the statement has named a hidden column */
    struct references *references; /* in a transaction (terms/references.h); else NULL */
    pace pace;
    map calls, scripts; /* what user_functions.c has resolved and compiled */
    map generics;       /* what generics.c has resolved */
} compiler;

/* cql_parse for a client's text: yields, and stops at the request's memory limit. */
int co_fn statement_parse(const request *rq, bytes text, arena *a, const ast_statement **ret);

/* Finds the table that a statement names. Returns ERR_INVALID if no keyspace is given, or the
 * keyspace or table does not exist. A table that a restore has not finished loading is noted in
 * c->closed: the statement can be prepared, but does not run. */
int compile_table(compiler *c, const ast_name *name, const table **ret);
/* Like compile_table, for a write. Returns ERR_UNAUTHORIZED for system keyspaces. */
int compile_writable_table(compiler *c, const ast_name *name, const table **ret);
/* Replaces a super column family in c->table by its pivot (where/pivot.h), unless as_stored is set.
 * Naming a column that only the stored table has sets as_stored, and the statement must then be
 * compiled again. */
void compile_pivot(compiler *c);
/* Finds a column that CQL may name, or fails with ERR_INVALID "Undefined column name ...". */
int co_fn compile_column(compiler *c, const ast_ident *name, const column **ret);
