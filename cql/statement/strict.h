/* strict.h: the setting strict_cql, which refuses CQL from clients that Cassandra 5.0 does not
 * support.
 *
 * Thread: any worker.
 * Manual: docs/develop/testing-applications.md.
 */
#pragma once
#include "cql/statement/statement.h"

static inline bool strict_applies(const cql *q, const request *rq)
{
    return q->limits.is_strict && rq->client;
}

/* Refuses a statement if strict_cql applies and `extension`, the name of the unsupported feature,
 * is not NULL. `code` is the error that Cassandra would return. */
static inline int strict_check(const cql *q, const request *rq, int code, const char *extension)
{
    return extension && strict_applies(q, rq)
               ? err_set(rq->err, code,
                         "Cassandra 5.0 does not support %s, so strict_cql refuses it", extension)
               : 0;
}
