/* row_metadata.h: validators of declared columns that are stored as rows: subcolumns of super
 * columns, and columns with composite names.
 *
 * Their column_metadata is stored in the table's extensions. The key is "column:" and the name in
 * hexadecimal, and the value is the class. If columns with composite names have values of several
 * types, CQL shows all values as blobs, and the extension "validator" holds the class of undeclared
 * columns.
 *
 * Thread: pure functions. Errors: ERR_INVALID, ERR_CONFIG.
 */
#pragma once
#include "server/thrift/schema/cf_def.h"

/* Adds these extensions to the table's draft. */
int row_metadata_from_cf_def(const thrift_cf_def *d, arena *a, table_draft *ret, err_info *e);
void row_metadata_describe(const table *t, thrift_cf_def *d, arena *a);
/* The value type of undeclared columns; NULL: the type of the table's value column. */
const type *row_metadata_default_type(const table *t, arena *a);
/* The value type of the column with this name; NULL if it is not declared. */
const type *row_metadata_type(const table *t, bytes name, arena *a);
