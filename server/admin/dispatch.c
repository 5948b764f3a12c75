/* dispatch.c: the checks that every request passes on its way to a handler, in order. */
#include <strings.h>

#include "base/formats/percent.h"
#include "base/must.h"
#include "cql/auth/login.h"
#include "server/admin/http/guard.h"
#include "server/admin/monitor/monitor.h"
#include "server/admin/port.h"
#include "server/admin/request/audit.h"
#include "server/clients/barred.h"

enum { RUNNING_MAX = 128 }; /* for each role */

static int refuse(admin_request *q, int status, int code, const char *why)
{
    q->status = status;
    return err_set(&q->err, code, "%s", why);
}

/* Sets q->endpoint, or q->allow if only the method is wrong. */
static void route(admin_request *q)
{
    const char *target = q->http.target, *allow = NULL;
    bytes path = percent_decode(bytes_of(target, strcspn(target, "?")), false, &q->arena);
    q->path = (const char *)path.p;
    if (strlen(q->path) == path.n)
        q->endpoint = endpoint_find(q->http.method, q->path, &allow);
    q->allow = q->endpoint ? NULL : allow;
}

static int check_open(admin_request *q)
{
    const config *c = q->node->config;
    if (node_bars(q->node, q->connection->stream))
        return node_refuse_barred(&q->err);
    if (q->admin->stopping)
        return err_set(&q->err, ERR_OVERLOADED, "the node is stopping");
    if (c->admin_encryption && !c->admin_encryption_optional && !q->connection->secure)
        return err_set(&q->err, ERR_INVALID,
                       "The management port requires TLS: use https:// or nodetool --ssl");
    return 0;
}

static int check_browser(admin_request *q, bool any_host)
{
    guard_headers h = {http_header(&q->http, "Host"), http_header(&q->http, "Origin"),
                       http_header(&q->http, "Sec-Fetch-Site"), q->connection->secure, any_host};
    const char *why = guard_check(&h, q->admin->host_name);
    return why ? err_set(&q->err, ERR_UNAUTHORIZED, "%s", why) : 0;
}

/* A page that rebinds its own DNS name to this address has neither a password nor a certificate for
 * that name, so either permits any Host. Scrapers and load balancers use names that the node cannot
 * know, so monitoring does too. */
static bool host_is_trusted(const admin_request *q)
{
    const config_list *names = &q->node->config->admin_host_names;
    for (size_t i = 0; i < names->n; i++)
        if (guard_host_allowed(http_header(&q->http, "Host"), names->p[i]))
            return true;
    return q->rq.user || q->connection->secure ||
           (q->endpoint && q->endpoint->permission == ADMIN_MONITOR);
}

/* Another site's page cannot even attempt a login. */
static int co_fn check_caller(admin_request *q)
{
    if (q->endpoint &&
        q->endpoint->permission == ADMIN_PUBLIC) /* the login form, and links to it */
        return 0;
    int r = check_browser(q, true);
    if (r == 0)
        r = access_authenticate(q);
    if (q->rq.user)
        admin_audit_login(q);
    return r < 0 ? r : check_browser(q, host_is_trusted(q));
}

static int check_route(admin_request *q)
{
    if (q->allow)
        return refuse(q, HTTP_STATUS_METHOD_NOT_ALLOWED, ERR_INVALID, "method not allowed");
    return q->endpoint ? 0 : err_set(&q->err, ERR_NOT_FOUND, "no such path");
}

static bool is_json(const char *type)
{
    static const char json[] = "application/json";
    return type && strcspn(type, "; ") == strlen(json) && !strncasecmp(type, json, strlen(json));
}

static int co_fn read_body(admin_request *q)
{
    if (strcmp(q->endpoint->method, "GET") == 0)
        return refuse(q, HTTP_STATUS_PAYLOAD_TOO_LARGE, ERR_INVALID, "A GET request takes no body");
    int r = http_read_body(&q->http, connection_await_peer(q->connection), &q->err);
    q->connection->busy = true;
    if (r < 0) {
        q->status = r == ERR_TOO_LARGE ? HTTP_STATUS_PAYLOAD_TOO_LARGE
                    : r == ERR_TIMEOUT ? HTTP_STATUS_REQUEST_TIMEOUT
                                       : HTTP_STATUS_BAD_REQUEST;
        return r;
    }
    if (q->http.body.n == 0)
        return 0;
    if (!is_json(http_header(&q->http, "Content-Type")))
        return refuse(q, HTTP_STATUS_UNSUPPORTED_MEDIA_TYPE, ERR_INVALID,
                      "A request body must have Content-Type: application/json");
    return request_parse_json(q, buf_view(&q->http.body));
}

static int co_fn read_params(admin_request *q)
{
    const char *query = strchr(q->http.target, '?');
    int r = query ? request_parse_query(q, query + 1) : 0;
    if (r == 0) /* a stop does not wait for a body */
        r = check_open(q);
    return r == 0 && http_has_body(&q->http) ? read_body(q) : r;
}

static int co_fn run_handler(admin_request *q)
{
    if (q->endpoint->permission != ADMIN_MONITOR &&
        connections_count_requests(q->admin, q->rq.user) >= RUNNING_MAX)
        return err_set(&q->err, ERR_OVERLOADED,
                       "%d management requests of %s are already running; retry later", RUNNING_MAX,
                       user_name(q->rq.user));
    q->running = true;
    admin_audit_action(q);
    const char *target;
    int r = relay_take_target(q, &target);
    if (r == 0 && !target)
        recorder_note_request(q);
    return r < 0 ? r : target ? relay_call(q, target) : q->endpoint->handler(q);
}

static int co_fn finish(admin_request *q, int result)
{
    if (result < 0)
        admin_audit_failure(q, result);
    q->rq.user = user_unref(q->rq.user);
    return result;
}

int co_fn admin_dispatch(admin_request *q)
{
    static int co_fn (*const steps[])(admin_request * q) = {
        check_open,  check_caller,        check_route, access_check_node,
        read_params, access_check_params, run_handler};
    int r = 0;
    route(q);
    for (size_t i = 0; i < ARRAY_LEN(steps) && r == 0; i++)
        r = steps[i](q);
    return finish(q, r);
}

int co_fn admin_dispatch_relayed(admin_request *q, int refusal)
{
    int r = refusal < 0 ? refusal : access_check_node(q);
    if (r == 0)
        r = access_check_params(q);
    if (r == 0 && q->admin->stopping)
        r = err_set(&q->err, ERR_OVERLOADED, "the node is stopping");
    return finish(q, r < 0 ? r : run_handler(q));
}
