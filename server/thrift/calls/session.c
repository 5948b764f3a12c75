/* Calls that set the state of a connection. */
#include <stdio.h>

#include "cql/auth/access.h"
#include "server/clients/logins.h"
#include "server/thrift/calls/calls.h"

static bytes credential(const thrift_login_args *args, const char *name)
{
    const thrift_map_bytes_bytes *all = &args->auth_request.credentials;
    for (size_t i = 0; i < all->n; i++)
        if (bytes_eq_str(all->v[i].key, name))
            return all->v[i].value;
    return BYTES_NULL;
}

static int co_fn log_in(thrift_context *x)
{
    connection *c = &x->session->base;
    bytes name = credential(x->call->args, "username");
    bytes password = credential(x->call->args, "password");
    if (!connection_needs_password(x->node, c, x->rq.arena))
        name = password = BYTES_EMPTY;
    if (!name.p || !password.p) {
        err_set(x->rq.err, ERR_BAD_CREDENTIALS,
                "Authentication request was missing the required key '%s'",
                name.p ? "password" : "username");
        cql_log_failed_login(x->node->cql, &x->rq, name.p ? name : BYTES_EMPTY);
        return ERR_BAD_CREDENTIALS;
    }
    int r = connection_login(x->node, c, &x->rq, name, password);
    if (r < 0) /* also for overload: the method declares no exception for that */
        return ERR_BAD_CREDENTIALS;
    if (access_check(x->node->cql, &x->rq, &(need){.kind = NEED_LOGIN}, 1) == 0)
        return 0;
    /* The network authorizer keeps the role out of this data center. */
    connection_log_out(c);
    x->rq.user = NULL;
    cql_log_failed_login(x->node->cql, &x->rq, name);
    return ERR_BAD_CREDENTIALS;
}

int thrift_call_login(thrift_context *x)
{
    int r = node_requires_login(x->node) ? log_in(x) : 0;
    if (r == 0)
        thrift_answer(x, &(thrift_login_reply){0});
    return r;
}

int thrift_use(thrift_context *x, bytes keyspace_name)
{
    const char *name = arena_str(x->rq.arena, keyspace_name);
    const schema *s = thrift_schema(x);
    const keyspace *ks = schema_keyspace(s, name);
    if (ks)
        snprintf(x->session->client.keyspace, sizeof x->session->client.keyspace, "%s", ks->name);
    return ks ? 0 : err_set(x->rq.err, ERR_INVALID, "Keyspace '%s' does not exist", name);
}

int thrift_call_set_keyspace(thrift_context *x)
{
    const thrift_set_keyspace_args *args = x->call->args;
    int r = thrift_use(x, args->keyspace);
    if (r == 0)
        thrift_answer(x, &(thrift_set_keyspace_reply){0});
    return r;
}

int thrift_call_trace_next_query(thrift_context *x)
{
    thrift_session *s = x->session;
    s->next_trace = access_new_trace_id(&x->rq);
    s->traces_next = true;
    thrift_trace_next_query_reply reply = {.success = uuid_bytes(&s->next_trace)};
    thrift_answer(x, &reply);
    return 0;
}

int thrift_call_set_cql_version(thrift_context *x)
{
    const thrift_set_cql_version_args *args = x->call->args;
    const char *text = arena_str(x->rq.arena, args->version);
    int major, minor, patch, end = 0;
    if (sscanf(text, "%d.%d.%d%n", &major, &minor, &patch, &end) != 3 || end == 0)
        return err_set(x->rq.err, ERR_INVALID,
                       "Invalid version value: %s (see http://semver.org/ for details)", text);
    if (major != 2 && major != 3)
        return err_set(x->rq.err, ERR_INVALID,
                       "Provided version %s is not supported by this server (supported: 2.0.0, "
                       "%s)",
                       text, x->node->info.cql_version);
    x->session->cql_major = major;
    thrift_answer(x, &(thrift_set_cql_version_reply){0});
    return 0;
}
