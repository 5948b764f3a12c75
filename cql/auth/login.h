/* login.h: how front ends authenticate their clients.
 *
 * A `user` is one role as it existed when a client logged in. A role that is dropped and created
 * again is a different user, so old connections never get its rights.
 *
 * Owner:  a user is reference counted. cql_login returns one reference; the caller releases it with
 *         user_unref once no request names the user any more. cql_free frees all users.
 * Thread: any worker.
 */
#pragma once
#include "cql/cql.h"

typedef struct user user;

/* Checks a name and a password, and logs a failure. A password that was correct before costs one
 * read of system_auth, and keeps working while system_auth is unavailable. Others wait for bcrypt
 * in a queue that is fair between the addresses in rq->client.
 * ERR_BAD_CREDENTIALS: wrong, or cannot be checked. ERR_OVERLOADED: that queue is full. */
int co_fn cql_login(cql *q, request *rq, bytes name, bytes password, user **ret);
const char *user_name(const user *u); /* NULL: "anonymous" */
user *user_unref(user *u);            /* NULL is fine; returns NULL */

/* Whether the role `cassandra` can log in with the password `cassandra`. Reads system_auth, and
 * runs bcrypt only when the stored hash has changed. Errors: those of the read. */
int co_fn cql_default_password_is_valid(cql *q, request *rq, bool *ret);

/* Empties the cache of passwords and expires that of roles and permissions. Any thread. */
void cql_forget_rights(cql *q);
