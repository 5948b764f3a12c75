/* thrift_ids.h: the 32-bit ids of statements that are prepared over Thrift (prepare.c).
 *
 * An id belongs to the role of the request, whose rights the caller has loaded. It never comes to
 * mean another text.
 *
 * Thread: any worker.
 */
#pragma once
#include "cql/cql.h"

int32_t cql_thrift_id(cql *q, const request *rq, const char *keyspace, bytes text);
/* Caches a statement from cql_prepare under such an id, for cql_find_thrift. Returns ERR_INVALID if
 * another text has the id. */
int cql_keep_for_thrift(cql *q, request *rq, statement *s, int32_t *ret_id);
