/* row_metadata.h: validators of declared columns that are rows: those in super columns, and those
 * with composite names.
 *
 * What column_metadata says of them is kept among the table's extensions: "column:" and the name in
 * hexadecimal digits, then the class. When composite names have values of several types, CQL shows
 * them all as blobs, and "validator" has the class for those that are not declared.
 *
 * Thread: pure functions. Errors: ERR_INVALID, ERR_CONFIG.
 */
#pragma once
#include "server/thrift/schema/cf_def.h"

/* Completes the draft of such a table. */
int row_metadata_from_cf_def(const thrift_cf_def *d, arena *a, table_draft *ret, err_info *e);
void row_metadata_describe(const table *t, thrift_cf_def *d, arena *a);
/* Of the values of columns that are not declared; NULL: as the table says. */
const type *row_metadata_default_type(const table *t, arena *a);
/* Of the values of a column of that name; NULL: nothing is said of it. */
const type *row_metadata_type(const table *t, bytes name, arena *a);
