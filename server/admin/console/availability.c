#include "server/admin/console/availability.h"

#include "server/admin/endpoints/handlers.h"

/* Whether the caller could connect to the CQL port. A role that has logged in counts as able to. */
static bool reaches_cql_port(const admin_request *q)
{
    const config *c = q->node->config;
    const char *own = c->admin_address ? c->admin_address : c->listen_address;
    bool local = q->connection && q->standing != PEER_REMOTE;
    return q->rq.user || local || strcmp(c->rpc_address, own) == 0 ||
           strcmp(c->rpc_address, "::") == 0 ||
           (strcmp(c->rpc_address, "0.0.0.0") == 0 && !strchr(own, ':'));
}

/* Whether the CQL port admits no client without a certificate. */
static bool needs_certificate(const config *c)
{
    return strcmp(c->authenticator, "MutualTlsAuthenticator") == 0 ||
           (c->client_encryption && !c->client_encryption_optional &&
            c->client_require_client_auth == CLIENT_AUTH_REQUIRED);
}

/* Whether the request has logged in with a certificate. A password takes precedence, so that needs
 * a request without an Authorization header. */
static bool has_used_certificate(const admin_request *q)
{
    return q->rq.user && q->rq.identity && !http_header(&q->http, "Authorization");
}

const char *console_unavailable_reason(const admin_request *q)
{
    const config *c = q->node->config;
    bool secure = q->connection && q->connection->secure;
    if (!c->admin_cql_console)
        return "admin_cql_console_enabled is false";
    if (needs_certificate(c) && !has_used_certificate(q))
        return "CQL clients need certificates, and this request has not logged in with one";
    if (c->client_encryption && !c->client_encryption_optional && !secure)
        return "CQL clients must use TLS. Enable admin_encryption_options, and open this node's "
               "dashboard with https://";
    if (!reaches_cql_port(q))
        return "this node has no authenticator and serves CQL on another address (rpc_address). "
               "Open the dashboard on the node's machine, or enable an authenticator";
    return NULL;
}
