/* strict.h: the setting strict_cql, which refuses a client's extensions of Cassandra 5.0.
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

/* Fails with `code`, which is Cassandra's error, if the setting applies and `extension` is not
 * NULL.
 */
static inline int strict_check(const cql *q, const request *rq, int code, const char *extension)
{
    return extension && strict_applies(q, rq)
               ? err_set(rq->err, code,
                         "Cassandra 5.0 does not support %s, so strict_cql refuses it", extension)
               : 0;
}
