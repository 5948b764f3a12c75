/* expiry.h: writes that would expire after cql_max_expiry_s. Any worker; see limits.c. */
#pragma once
#include "cql/cql.h"

typedef struct late_write {
    const table *table;
    int64_t ttl_s;
    bool is_default;     /* the TTL is the table's */
    const char *warning; /* set for the client if the policy says so; in the request's arena */
} late_write;

/* Applies expiration_date_overflow_policy. ERR_INVALID: the write is refused.
 * Otherwise the caller caps its expiry. */
int cql_check_late_write(cql *q, request *rq, late_write *w);
