/* logins.h: the node's authentication settings, and logins on client connections of any protocol.
 *
 * Thread: connection_login runs on the connection's worker.
 */
#pragma once
#include "server/core/node.h"

auth_params logins_configured(const config *c, unsigned workers);
/* Worker 0: cql_start_logins. From then on, the connections of a revoked login are closed. */
void co_fn logins_start(node *n);

/* The identity in the peer's certificate. It is empty if the certificate has none, and null if
 * there is no certificate that the authenticator would use. */
bytes certificate_identity(const node *n, stream *s, arena *a);
/* Logs in with an identity from certificate_identity, which must not be null. Errors: those of
 * cql_login_identity. */
int co_fn certificate_login(node *n, request *rq, bytes identity, user **ret);

/* Returns false if the client's certificate decides the login. connection_login then ignores the
 * name and the password. */
bool connection_needs_password(const node *n, const connection *c, arena *a);
/* Logs a connection in, and sets c->user. A connection has one login in progress at a time, and a
 * limited number of failures in a row. Errors: those of cql_attempt_login. After ERR_UNAVAILABLE,
 * c->login_undecided is set, the connection is closing, and the caller must not answer. */
int co_fn connection_login(node *n, connection *c, request *rq, bytes name, bytes password);
