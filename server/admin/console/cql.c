/* cql.c: CQL statements that arrive on the management port.
 *
 * A statement runs as the native protocol's QUERY does: cql_query checks permissions, the data
 * center and guardrails, and the request is budgeted, traced and audited by the same modules.
 */
#include <stdio.h>

#include "cql/parse/passwords.h"
#include "server/admin/console/availability.h"
#include "server/admin/console/result.h"
#include "server/admin/endpoints/handlers.h"
#include "server/listen/listen.h"
#include "server/observe/audit/request.h"
#include "server/observe/slow_queries.h"
#include "server/observe/statement_stats.h"
#include "server/observe/tracing.h"

enum { PAGE_SIZE = 100, PAGE_SIZE_MAX = 5000 };

static int co_fn check_caller(admin_request *q)
{
    if (!q->connection)
        return err_set(&q->err, ERR_INVALID,
                       "CQL statements are not relayed. Open the dashboard of that node");
    int r = access_require_role(q);
    if (r < 0)
        return r;
    const char *why = console_unavailable_reason(q);
    if (why)
        return err_set(&q->err, ERR_UNAUTHORIZED, "The CQL console is not available: %s", why);
    if (!listeners_are_open(q->node, PORT_NATIVE))
        return err_set(&q->err, ERR_OVERLOADED,
                       "The CQL console is not available: this node does not serve CQL clients "
                       "now. Open the dashboard of another node");
    return 0;
}

/* ---- parameters ---- */

static int read_level(admin_request *q, const char *param, consistency *level)
{
    const char *name = request_param(q, param);
    if (!name || consistency_from_name(name, level))
        return 0;
    return err_set(&q->err, ERR_INVALID, "%s must be a consistency level, not '%s'", param, name);
}

static int read_paging(admin_request *q, query *o)
{
    const char *state = request_param(q, "paging_state");
    long size = PAGE_SIZE;
    int r = request_number(q, "page_size", 1, PAGE_SIZE_MAX, &size);
    o->page_size = (int32_t)size;
    if (r == 0 && state &&
        type_from_text(&q->arena, type_native(TYPE_BLOB), bytes_str(state), &o->paging_state,
                       &q->err) < 0)
        return err_set(&q->err, ERR_INVALID, "paging_state must be that of the previous page");
    return r;
}

static int read_query(admin_request *q, query *ret, cql_client *client)
{
    const char *text = request_param(q, "statement"), *keyspace = request_param(q, "keyspace");
    if (!text)
        return err_set(&q->err, ERR_INVALID, "statement is missing");
    if (keyspace && *keyspace && !schema_keyspace(request_schema(q), keyspace))
        return no_keyspace(q, keyspace);
    snprintf(client->keyspace, sizeof client->keyspace, "%s", keyspace ? keyspace : "");
    *ret = (query){.text = bytes_str(text),
                   .cl = CL_ONE,
                   .serial_cl = CL_SERIAL,
                   .timestamp_us = NO_TIMESTAMP};
    int r = read_level(q, "consistency", &ret->cl);
    if (r == 0)
        r = read_level(q, "serial_consistency", &ret->serial_cl);
    if (r == 0 && !consistency_is_serial(ret->serial_cl))
        r = err_set(&q->err, ERR_INVALID, "serial_consistency must be SERIAL or LOCAL_SERIAL");
    return r < 0 ? r : read_paging(q, ret);
}

/* ---- the answer ---- */

static int status_of(int error)
{
    if (error == ERR_UNAUTHORIZED)
        return HTTP_STATUS_FORBIDDEN;
    if (err_thrift(error) == THRIFT_IRE || error == ERR_PROTOCOL) /* a wrong paging state */
        return HTTP_STATUS_BAD_REQUEST;
    if (err_thrift(error) == THRIFT_UE)
        return HTTP_STATUS_SERVICE_UNAVAILABLE;
    bool timeout = error == ERR_READ_TIMEOUT || error == ERR_WRITE_TIMEOUT || error == ERR_TIMEOUT;
    return timeout ? HTTP_STATUS_GATEWAY_TIMEOUT : HTTP_STATUS_INTERNAL_SERVER_ERROR;
}

static void put_error(admin_request *q, int error)
{
    buf_done(&q->text);
    buf_printf(&q->text, "{\"code\": %u, \"error\": ", err_cql_code(error));
    result_put_string(&q->text, *q->err.text ? q->err.text : err_text(error), &q->arena);
    q->status = status_of(error);
}

static void end_trace(admin_request *q, request *rq, const query *o, const audit_request *audit)
{
    char id[UUID_TEXT];
    buf_printf(&q->text, ", \"trace_id\": \"%s\"", uuid_format(*trace_session(rq->trace), id));
    tracing_end(q->node, rq,
                &(traced_request){"Execute CQL3 query", audit_request_statement(audit),
                                  consistency_name(o->cl), consistency_name(o->serial_cl),
                                  o->page_size});
}

/* A failed statement has an answer too, and its entry in the audit log. */
static void co_fn run(admin_request *q, request *rq, cql_client *client, const query *o)
{
    node *n = q->node;
    cql_result result;
    audit_request *audit = audit_request_begin(n, rq, "http", client->keyspace);
    audit_request_add(audit, (audit_action){.language = AUDIT_CQL3, .text = o->text});
    if (request_flag(q, "tracing") || tracing_draw(n->tracing, rq->env))
        tracing_begin(n, rq, NULL);
    request_work work = {0};
    rq->work = &work;
    int64_t began_us = env_mono_us(rq->env), began_ns = env_tick_ns(rq->env);
    int r = cql_query(n->cql, rq, client, o, &result);
    int64_t elapsed_us = (env_tick_ns(rq->env) - began_ns) / 1000;
    buf_u8(&q->text, '{');
    if (r == 0)
        r = result_put_json(&q->text, rq, &result);
    if (r < 0) {
        TRACE(rq, "%s", audit_request_traced_error(audit, r));
        put_error(q, r);
    }
    if (work.shape)
        statement_stats_record(n->statement_stats, rq, began_us, r < 0);
    if (slow_query_is_due(n->slow_queries, rq->env, began_us))
        slow_query_record(n->slow_queries, rq,
                          &(slow_request){"http", consistency_name(o->cl), client->keyspace, NULL,
                                          o->text, began_us, r});
    rq->work = NULL;
    if (rq->trace)
        end_trace(q, rq, o, audit);
    audit_request_end(audit, r);
    if (rq->user) {
        buf_str(&q->text, ", \"role\": ");
        result_put_string(&q->text, user_name(rq->user), rq->arena);
    }
    buf_printf(&q->text, ", \"elapsed_us\": %lld, \"sensitive\": %s}\n", (long long)elapsed_us,
               may_hold_password(o->text) ? "true" : "false");
    q->text_type = "application/json";
}

int co_fn admin_cql(admin_request *q)
{
    cql_client client = {0};
    query o;
    int r = check_caller(q);
    if (r == 0)
        r = read_query(q, &o, &client);
    if (r < 0)
        return r;
    arena memory;
    q->rq.account = account_new(&q->node->client_memory); /* the connection releases it */
    request rq = q->rq;
    arena_init(&memory, 4096);
    rq.arena = &memory;
    memory_account *outer = account_enter(rq.account);
    run(q, &rq, &client, &o);
    account_enter(outer);
    arena_done(&memory);
    account_leave(q->rq.account);
    return 0;
}
