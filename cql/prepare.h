/* prepare.h: compiles statements from text, and compiles them again after a schema change. */
#pragma once
#include "cql/statement/statement.h"

int co_fn statement_new(cql *q, const request *rq, const char *keyspace, bytes text,
                        statement **ret);
/* Sets *ret to s if s was analyzed against the current schema, and otherwise to a newly analyzed
 * statement. Takes over the reference to s. *ret is NULL after an error. */
int co_fn statement_refresh(cql *q, const request *rq, statement *s, statement **ret);
/* result.c: copies column names and types, so that they outlive their statement. */
const column_spec *result_columns_copy(const column_spec *c, unsigned n, arena *a);
