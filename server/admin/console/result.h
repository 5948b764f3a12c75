/* result.h: the result of a CQL statement as JSON.
 *
 * Every value is a string or null, so that JavaScript rounds no number. The text is written
 * directly, because a tree of a large page would take several times its size.
 *
 * Thread: the request's.
 */
#pragma once
#include "cql/cql.h"

enum { RESULT_JSON_MAX = 16 << 20 };

/* Appends the members of an object, without its braces. The text is charged to the request's
 * account and remains charged after the call. Errors: ERR_TOO_LARGE; those of request_reserve. */
int co_fn result_put_json(buf *out, request *rq, const cql_result *result);
/* Appends a string, with U+FFFD for each byte that is not UTF-8. */
void result_put_string(buf *out, const char *text, arena *a);
