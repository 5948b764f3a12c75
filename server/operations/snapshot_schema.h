/* snapshot_schema.h: reads from a snapshot's schema.cql what its SSTables do not record: the
 * current names of fields, the times of drops, and in earlier releases the types of columns.
 *
 * Thread: pure.
 */
#pragma once
#include "model/schema/schema.h"

/* In the form of model/schema/column_types.h. Null: the text has no CREATE TABLE that can be read.
 */
bytes snapshot_schema_columns(bytes text, arena *a);
/* A column of t that would show values which the snapshot's table had dropped; or NULL. */
const column *snapshot_schema_revived(bytes text, const table *t, arena *a,
                                      int64_t *ret_dropped_us);
