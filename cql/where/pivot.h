/* pivot.h: rows of super column families, as CQL shows them and as they are stored.
 *
 * Thrift's super column family has a row for each column in a super column. When its columns are
 * declared CQL shows one row for each super column instead, with a column for each declared name
 * (table.pivot). Those rows are made here when such a table is read, and taken apart when it is
 * written. Undeclared columns only show that their super column exists.
 *
 * Owner: results live in the request's arena.
 */
#pragma once
#include "cql/statement/exec.h"

/* coordinate_read of a table that is a pivot. The answer may have fewer rows than the limit. */
int co_fn pivot_read(exec *x, request *rq, const read_request *q, const table *t,
                     read_result **ret);
/* Converts a mutation of the pivot's rows into a mutation of the stored rows. */
void pivot_store(const table *t, int64_t now_s, mutation *m, arena *a);
