/* names.h: the CQL names of columns that were named by Thrift clients.
 *
 * Owner: results live in the arena. Thread: pure functions.
 */
#pragma once
#include "base/arena.h"

/* Returns a column's name as system_schema shows it. A name that is not text is formatted like a
 * blob. */
const char *column_text(arena *a, bytes name);
