/* services.h: the node's directory and issuer of tokens (docs/operate/external-logins.md).
 *
 * node.identity_services stays NULL unless the node has external logins.
 *
 * Thread: worker 0, except for the inline functions.
 */
#pragma once
#include "cql/auth/login.h"
#include "server/core/node.h"
#include "server/identity/status.h"

static inline bool node_takes_tokens(const node *n)
{
    return n->config->jwt_issuer && node_requires_login(n);
}

/* Whether the identity of a client's certificate is its common name. */
static inline bool node_takes_common_names(const node *n)
{
    const config *c = n->config;
    return strncmp(c->authenticator, "MutualTls", strlen("MutualTls")) == 0 &&
           strcmp(c->certificate_validator, "CommonNameCertificateValidator") == 0;
}

/* Sets up the configured directory and token issuer, without waiting for either. ERR_CONFIG: a
 * module cannot be loaded. */
int identity_services_open(node *n, err_info *err);
/* Returns the callbacks for auth_params.external, or NULL if the node has no external logins. */
const external_logins *identity_services_logins(const node *n);
/* Logs a warning for each configured file that a node could not use. Needs no node. */
void identity_services_check_files(env *e, const config *c);
/* Lists each server of the directory, and the token keys. The result is in the arena. */
service_statuses identity_services_list(const node *n, arena *a);
/* Discards the directory's cached verdicts, including refusals of search_dn. */
void identity_services_forget(node *n);
/* Fails the logins that are waiting for a service, and all later ones that would wait. It may be
 * called repeatedly. */
void identity_services_interrupt(node *n);
/* Calls identity_services_interrupt, and waits for the background work to end. */
void co_fn identity_services_stop(node *n);
void identity_services_free(struct identity_services *s); /* after the stop; NULL is fine */
