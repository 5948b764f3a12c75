/* statistics.h: Thrift calls in the statistics by statement.
 *
 * A call's shape is its method and its first column family; CQL 2 also distinguishes reads from
 * writes. CQL 3 has the shape of its statement. A returned column counts as a row.
 */
#pragma once
#include "server/thrift/calls/calls.h"

/* Sets the call's shape, unless it has one. t is NULL if the call concerns no column family. */
void thrift_note_shape(thrift_context *x, const table *t, thrift_access access);
/* Counts the returned rows. `reply` is the call's thrift_<method>_reply. */
void thrift_count_rows(thrift_context *x, const void *reply);
