/* cdc_columns.h: what a SELECT on a table with CDC may name beside its ordinary columns. The log
 * shows all of it, and a copy of the table needs it to apply later changes.
 *
 *     "cdc$row_writetime", "cdc$row_ttl"   of the row marker, which INSERT writes
 *     "cdc$ids_X"                          the ids of the elements of the list X
 *     column1, value                       the columns that a Thrift column family does not declare
 */
#pragma once
#include "cql/terms/term.h"

/* Returns the selector for a name of the first two kinds above, or NULL for any other name. */
const term *cdc_selector(compiler *c, bytes name);
