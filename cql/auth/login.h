/* login.h: how front ends authenticate their clients (docs/operate/authentication.md).
 *
 * A `user` is one role as it existed when a client logged in. A role that is dropped and created
 * again is a different user, so old connections never get its rights.
 *
 * Owner:  a user is reference counted. A login returns one reference; the caller releases it with
 *         user_unref once no request names the user any more. cql_free frees all users.
 * Thread: any worker.
 */
#pragma once
#include "cql/cql.h"

typedef struct user user;

typedef struct login_attempt {
    bytes name, password;
    /* The attempt is dropped from the queue if this ends. NULL counts as a local client. */
    stream *stream;
    /* The connection's failed logins so far. Attempts with fewer are served first. */
    unsigned failures;
} login_attempt;

/* The services that prove an identity for a name without a stored password
 * (docs/operate/external-logins.md). Each function returns ERR_BAD_CREDENTIALS for a refusal, and
 * ERR_UNAVAILABLE if it cannot decide. Their messages are for the log, not for the client. */
typedef struct external_logins {
    void *arg;
    /* Checks a password against the directory. NULL if there is no directory. */
    int co_fn (*check_password)(void *arg, const request *rq, bytes name, bytes password);
    /* Returns a token's identity in rq's arena, or ERR_INVALID for other text. NULL if off. */
    int co_fn (*check_token)(void *arg, const request *rq, bytes token, bytes *ret_identity);
} external_logins;

/* Checks a name and a password, and logs a failure. A password that was correct before costs one
 * read of system_auth, and keeps working while system_auth is unavailable. Others wait for bcrypt
 * in a queue that is fair between the addresses in rq->client.
 * Returns ERR_BAD_CREDENTIALS if the credentials are wrong, ERR_ROLES_UNREADABLE if system_auth
 * cannot be read, and ERR_OVERLOADED if that queue is full. ERR_UNAVAILABLE: an external service
 * cannot decide now, and the client must not get an answer that it takes for a refusal. Sets
 * rq->identity. */
int co_fn cql_attempt_login(cql *q, request *rq, const login_attempt *attempt, user **ret);
/* Logs in as the role of the identity in a verified certificate. `identity` is empty if the
 * certificate has none. Sets rq->identity. ERR_BAD_CREDENTIALS, ERR_ROLES_UNREADABLE. */
int co_fn cql_login_identity(cql *q, request *rq, bytes identity, user **ret);
/* The error that the client gets for a failed login. ERR_ROLES_UNREADABLE becomes a refusal, as in
 * Cassandra. But external logins and certificates have no cache to fall back on, so with them it
 * becomes ERR_UNAVAILABLE, after which drivers retry. */
int cql_login_client_error(const cql *q, const request *rq, int code);
/* Logs rq->err for a login that the front end refused itself. Rate limited. */
void cql_log_failed_login(cql *q, const request *rq, bytes name);

/* Returns the user for a role that has logged in on another node, which vouches for it. `created`
 * is its user_created on that node. A role that has been dropped since has no permissions. */
user *cql_trust_role(cql *q, const env *e, bytes name, int64_t created);

const char *user_name(const user *u); /* returns "anonymous" if u is NULL */
/* When the role was created. It is the same on every node, and tells roles of one name apart. */
int64_t user_created(const user *u);
user *user_ref(user *u);
user *user_unref(user *u); /* NULL is fine; returns NULL */

/* Worker 0, once the node has joined the ring. Creates the default role if no node has ever stored
 * a role, and warns if the default password is valid. What fails now is retried in the background.
 */
void co_fn cql_start_logins(cql *q, env *e);
/* Worker 0, after the last request and before cql_free: waits for the background work. */
void co_fn cql_stop_logins(cql *q, env *e);

/* Whether the role `cassandra` can log in with the password `cassandra`. Reads system_auth, and
 * runs bcrypt only when the stored hash has changed. Errors: those of the read; ERR_OVERLOADED. */
int co_fn cql_default_password_is_valid(cql *q, request *rq, bool *ret);

/* Whether a client has created, altered or dropped a role through this process. Any thread. */
bool cql_has_written_roles(const cql *q);

/* Empties the cache of passwords and expires that of roles and permissions. Any thread. */
void cql_forget_rights(cql *q);
