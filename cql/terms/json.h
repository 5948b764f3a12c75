/* json.h: JSON to values of CQL types, as INSERT JSON and fromJson() take it. The other way:
 * model/type/json_write.h.
 *
 * Reading goes straight from the text to wire values, led by the type: its depth bounds the
 * recursion, what a type does not want is only skipped (to JSON_DEPTH_MAX). Strings are taken for
 * any type, as in Cassandra.
 *
 * Errors: ERR_INVALID. Sources: Cassandra 4.1, "JSON Support".
 */
#pragma once
#include "model/schema/schema.h"
#include "runtime/request.h"

#define JSON_DEPTH_MAX 64

/* One value, nothing after it. */
int json_read(bytes text, const type *t, arena *a, bytes *ret, err_info *err);
/* The same into the request's arena. This and the next yield, and may fail as request_checkpoint
 * does. */
int co_fn json_read_paced(const request *rq, bytes text, const type *t, bytes *ret);
/* An object whose keys are columns: their values go to values[ordinal]; others are left alone. */
int co_fn json_read_row(const request *rq, bytes text, const table *t, bytes *values);
