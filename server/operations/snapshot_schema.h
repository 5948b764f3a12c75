/* snapshot_schema.h: reads from a snapshot's schema.cql what its SSTables do not record: the
 * current names of fields, the times of drops, and in earlier releases the types of columns.
 *
 * Thread: pure.
 */
#pragma once
#include "model/schema/schema.h"

/* Returns the columns in the format of model/schema/column_types.h, or null if the text has no
 * CREATE TABLE that can be parsed. */
bytes snapshot_schema_columns(bytes text, arena *a);
/* Returns a column of t that would show values which the snapshot's table had dropped, or NULL if
 * there is none. */
const column *snapshot_schema_revived(bytes text, const table *t, arena *a,
                                      int64_t *ret_dropped_us);
