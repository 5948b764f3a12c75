#include "server/clients/logins.h"

#include <sys/param.h>

#include "base/must.h"
#include "runtime/memory_line.h"
#include "runtime/tls.h"
#include "server/identity/services.h"

enum { FAILED_LOGINS_MAX = 10 };

/* Roles and permissions are cached together, so the shorter times apply. By default the refresh
 * starts early enough that no request waits for it. */
static void configure_cache(const config *c, auth_params *p)
{
    p->rights_us = 1000 * MIN(c->permissions_validity_ms, c->roles_validity_ms);
    p->rights_refresh_us = p->rights_us - p->rights_us / 4;
    const int64_t intervals_ms[] = {c->permissions_update_interval_ms, c->roles_update_interval_ms};
    for (size_t i = 0; i < ARRAY_LEN(intervals_ms); i++)
        if (intervals_ms[i] > 0)
            p->rights_refresh_us = MIN(p->rights_refresh_us, 1000 * intervals_ms[i]);
    p->credentials_us = 1000 * c->credentials_validity_ms;
    p->cached_logins = (unsigned)c->credentials_cache_max_entries;
}

auth_params logins_configured(const config *c, unsigned workers)
{
    auth_params p = {
        .login = strcmp(c->authenticator, "AllowAllAuthenticator") != 0,
        .permissions = strcmp(c->authorizer, "AllowAllAuthorizer") != 0,
        .datacenters = strcmp(c->network_authorizer, "AllowAllNetworkAuthorizer") != 0,
        .masking = c->dynamic_data_masking,
        .cidr = strcmp(c->cidr_authorizer, "AllowAllCIDRAuthorizer") ? c->cidr_mode : CIDR_OFF,
        .cidr_for_superusers = c->cidr_for_superusers,
        .open_system_keyspaces = !c->protect_system_keyspaces,
        .open_traces = !c->protect_traces,
        .open_indirect_reads = !c->protect_indirect_reads,
        .bcrypt_cost = (unsigned)c->auth_bcrypt_cost,
        .max_bcrypt_cost = (unsigned)c->auth_max_bcrypt_cost,
        .hash_threads = c->auth_threads ? (unsigned)MIN(c->auth_threads, workers) : workers,
        .pending_hashes = (unsigned)c->auth_max_pending_hashes,
        .initial_password = c->initial_superuser_password,
        .read = (consistency)c->auth_read_level,
        .write = (consistency)c->auth_write_level,
    };
    configure_cache(c, &p);
    return p;
}

static int refuse(node *n, request *rq, bytes name, const char *why)
{
    err_set(rq->err, ERR_BAD_CREDENTIALS, "%s", why);
    cql_log_failed_login(n->cql, rq, name);
    return ERR_BAD_CREDENTIALS;
}

bytes certificate_identity(const node *n, stream *s, arena *a)
{
    if (node_takes_common_names(n)) {
        const bytes name = stream_certified_name(s, a);
        return name.n ? arena_join(a, BYTES_LIT("cn:"), name) : name;
    }
    return strncmp(n->config->authenticator, "MutualTls", strlen("MutualTls")) == 0
               ? stream_certified_uri(s, "spiffe://", a)
               : BYTES_NULL;
}

int co_fn certificate_login(node *n, request *rq, bytes identity, user **ret)
{
    if (!identity.n && node_takes_common_names(n))
        return refuse(n, rq, BYTES_EMPTY, "The certificate does not have exactly one common name");
    return cql_login_identity(n->cql, rq, identity, ret);
}

bool connection_needs_password(const node *n, const connection *c, arena *a)
{
    return strcmp(n->config->authenticator, "MutualTlsAuthenticator") != 0 &&
           !certificate_identity(n, c->stream, a).p;
}

/* Closes the connection instead of answering a login that could not be decided. Drivers take any
 * error in reply to a login for a refusal, after which the Python driver stops reconnecting. They
 * do retry after a closed connection. */
static void close_undecided(connection *c)
{
    c->login_undecided = true;
    connection_shut(c);
}

int co_fn connection_login(node *n, connection *c, request *rq, bytes name, bytes password)
{
    if (c->logging_in)
        return refuse(n, rq, name, "Another login is in progress on this connection");
    if (c->failed_logins >= FAILED_LOGINS_MAX)
        return refuse(n, rq, name, "Too many failed logins on this connection; open a new one");
    const bytes identity = certificate_identity(n, c->stream, rq->arena);
    if (!identity.p && !connection_needs_password(n, c, rq->arena))
        return refuse(n, rq, BYTES_EMPTY, "No certificate present on connection");
    const login_attempt attempt = {name, password, c->stream, c->failed_logins};
    user *logged_in;
    c->logging_in = true;
    int r = identity.p ? certificate_login(n, rq, identity, &logged_in)
                       : cql_attempt_login(n->cql, rq, &attempt, &logged_in);
    c->logging_in = false;
    const bool was_unreadable = r == ERR_ROLES_UNREADABLE;
    if (was_unreadable)
        r = rq->err->code = cql_login_client_error(n->cql, rq, r);
    if (r == ERR_UNAVAILABLE)
        close_undecided(c);
    c->failed_logins = r < 0 ? c->failed_logins + 1 : 0;
    if (identity.p)
        name = identity, password = BYTES_EMPTY;
    c->login_may_recover = r == ERR_BAD_CREDENTIALS &&
                           (was_unreadable || cql_has_revoked(n->cql, rq->env, name, password));
    if (r < 0)
        return r;
    connection_log_out(c);
    c->user = rq->user = logged_in;
    c->session = cql_join_session(n->cql, rq, name, password);
    return 0;
}

static void close_revoked_here(worker *w, void *arg)
{
    (void)arg;
    for (list *l = w->connections.next; l != &w->connections; l = l->next) {
        connection *c = container_of(l, connection, link);
        if (c->session && session_is_revoked(c->session))
            connection_shut(c);
    }
}

static void co_fn close_revoked(void *arg)
{
    node *n = arg;
    workers_visit(n, close_revoked_here, NULL);
    memory_line_wake(n->home); /* wakes the requests that wait for a token */
}

void co_fn logins_start(node *n)
{
    cql_start_logins(n->cql, n->home);
    cql_watch_sessions(n->cql, close_revoked, n);
}
