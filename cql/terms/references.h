/* references.h: the values of a transaction's LET rows, as in `x.v`, `x.m['a']` and `x.udt.field`.
 *
 * Analysis lists a transaction's references. The transaction evaluates them once it has read its
 * rows, and a TERM_REFERENCE then stands for its value as a marker does.
 *
 * Errors: ERR_INVALID, in Cassandra's words.
 */
#pragma once
#include "cql/terms/term.h"

/* An element by its key, or else a field. */
typedef struct reference_step {
    const type *of;
    const term *key;
    unsigned field;
} reference_step;

typedef enum reference_use { USE_RETURNED, USE_COMPARED, USE_WRITTEN } reference_use;

typedef struct reference {
    unsigned let;
    unsigned column; /* of the LET's result */
    unsigned n_steps;
    reference_step *steps;
    column_spec spec; /* the type of the value, and the table and the name of the column */
    reference_use use;
} reference;

typedef struct references {
    const statement *lets; /* SELECT statements */
    map let_by_name;
    map column_by_name; /* column_spec by the index of a LET and a name */
    unsigned n;
    reference *at;
} references;

/* Makes the columns of a compiled LET available to references. */
void references_add_columns(references *all, unsigned let, arena *a);
/* The index of the LET that an AST_COLUMN names. */
int compile_let_name(compiler *c, const ast_term *ast, unsigned *ret);
/* Adds the reference to c->references, and sets *ret to its index. */
int co_fn compile_reference(compiler *c, const ast_term *ast, reference_use use, unsigned *ret);
/* Compiles a reference as a value that is written to a column of this type. */
int co_fn compile_reference_as(compiler *c, const ast_term *ast, const type *type, const char *name,
                               const term **ret);
