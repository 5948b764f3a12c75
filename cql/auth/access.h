/* access.h: the authorization check that every operation of every protocol passes.
 *
 * An operation declares its needs, and the dispatcher of its protocol calls access_check before it
 * runs the operation. "Any logged-in role" and "no login" are declarations too. An empty list and
 * a zeroed need are refused, so a table row that omits its need opens nothing.
 *
 * Thread: any worker.
 * Errors: ERR_UNAUTHORIZED; errors of reading system_auth if the role's permissions are not cached.
 * Rules:  docs/permissions.md.
 */
#pragma once
#include "cql/auth/resource.h"
#include "cql/cql.h"

typedef enum need_kind {
    NEED_UNDECLARED, /* always refused */
    NEED_NOTHING,    /* no login */
    NEED_LOGIN,      /* any logged-in role */
    NEED_PERMISSION,
} need_kind;

typedef struct need {
    need_kind kind;
    permission permission; /* exactly one */
    resource on;           /* the permission may be granted on it or on a parent */
    const char *refusal;   /* the error message; NULL: "User ... has no ... permission on ..." */
} need;

/* Succeeds if rq->user meets all n needs. Without an authenticator every declared need is met, and
 * without an authorizer a login meets every need. A request without rq->client is the node's own
 * and passes. */
int co_fn access_check(cql *q, request *rq, const need *all, unsigned n);
