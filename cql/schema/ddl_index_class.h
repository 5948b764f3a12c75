/* ddl_index_class.h: the clauses USING and WITH of CREATE INDEX, also as ScyllaDB and DataStax
 * Enterprise print them. */
#pragma once
#include "cql/schema/ddl.h"

typedef struct index_class {
    options options;   /* with class_name; none for a legacy index */
    bool only_vectors; /* the statement named a class that indexes nothing else */
} index_class;

/* The results are in the request's arena. ERR_INVALID, ERR_CONFIG, ERR_SYNTAX. */
int co_fn ddl_read_index_class(ddl_step *s, const ast_create_index *ast, index_class *ret);
