/* snapshot_schema.h: reads the column types out of a snapshot's schema.cql, for SSTables of earlier
 * releases, which do not record them.
 *
 * Thread: pure.
 */
#pragma once
#include "base/arena.h"
#include "base/bytes.h"

/* In the form of model/schema/column_types.h. Null: the text has no CREATE TABLE that can be read.
 */
bytes snapshot_schema_columns(bytes text, arena *a);
