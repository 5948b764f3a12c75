/* sessions.h: ends the access of open connections when their login is revoked.
 *
 * All connections with the same user and identity share a session. The node reads each session's
 * role and identity every two seconds. It revokes the session if either was dropped, or the role
 * may no longer log in. A read that fails revokes nothing.
 *
 * Owner:  a session is reference counted, and holds a reference to its user.
 * Thread: any worker.
 */
#pragma once
#include "cql/auth/login.h"

typedef struct login_session login_session;

/* Call it after a login has set rq->user and rq->identity. The name and the password are what the
 * client has offered. */
login_session *cql_join_session(cql *q, const request *rq, bytes name, bytes password);
login_session *session_leave(login_session *s); /* NULL is fine; returns NULL */
bool session_is_revoked(const login_session *s);
/* Whether one of the last revoked sessions had logged in with this name and password. */
bool cql_has_revoked(cql *q, env *e, bytes name, bytes password);

/* Worker 0, after cql_start_logins. Until cql_stop_logins, calls close_revoked(arg) after it has
 * revoked a session. */
void cql_watch_sessions(cql *q, void co_fn (*close_revoked)(void *arg), void *arg);
