#include "server/thrift/dispatch.h"

#include "base/must.h"
#include "coordinator/timeouts.h"
#include "server/clients/barred.h"
#include "server/clients/levels.h"
#include "server/observe/audit/audit.h"
#include "server/observe/slow_queries.h"
#include "server/observe/statement_stats.h"
#include "server/observe/tracing.h"
#include "server/thrift/audit.h"
#include "server/thrift/calls/answer.h"
#include "server/thrift/calls/needs.h"
#include "server/thrift/calls/statistics.h"

static thrift_handler *const handlers[] = {
#define X(METHOD, name) [THRIFT_METHOD_##METHOD] = thrift_call_##name,
    THRIFT_HANDLERS(X)
#undef X
};

static void thrift_answer_error(thrift_context *x, int code)
{
    x->rq.err->code = code;
    if (!x->rq.err->text[0])
        err_set(x->rq.err, code, "%s", err_text(code));
    thrift_send_error(x->session, x->call, x->rq.err);
}

static void answer_unknown(thrift_context *x)
{
    buf *out = stream_output(x->session->stream);
    size_t at = thrift_begin(x->session, out);
    thrift_encode_unknown_method(out, x->call);
    thrift_end(x->session, out, at);
}

/* ---- tracing ---- */

/* Calls that read or write rows. */
static const bool is_traced[ARRAY_LEN(handlers)] = {
    [THRIFT_METHOD_EXECUTE_CQL_QUERY] = true,
    [THRIFT_METHOD_EXECUTE_PREPARED_CQL_QUERY] = true,
    [THRIFT_METHOD_EXECUTE_CQL3_QUERY] = true,
    [THRIFT_METHOD_EXECUTE_PREPARED_CQL3_QUERY] = true,
    [THRIFT_METHOD_GET] = true,
    [THRIFT_METHOD_GET_SLICE] = true,
    [THRIFT_METHOD_GET_COUNT] = true,
    [THRIFT_METHOD_MULTIGET_SLICE] = true,
    [THRIFT_METHOD_MULTIGET_COUNT] = true,
    [THRIFT_METHOD_GET_RANGE_SLICES] = true,
    [THRIFT_METHOD_GET_INDEXED_SLICES] = true,
    [THRIFT_METHOD_GET_MULTI_SLICE] = true,
    [THRIFT_METHOD_GET_PAGED_SLICE] = true,
    [THRIFT_METHOD_INSERT] = true,
    [THRIFT_METHOD_ADD] = true,
    [THRIFT_METHOD_CAS] = true,
    [THRIFT_METHOD_REMOVE] = true,
    [THRIFT_METHOD_REMOVE_COUNTER] = true,
    [THRIFT_METHOD_BATCH_MUTATE] = true,
    [THRIFT_METHOD_ATOMIC_BATCH_MUTATE] = true,
    [THRIFT_METHOD_TRUNCATE] = true,
};

static void begin_trace(thrift_context *x)
{
    thrift_session *s = x->session;
    if (!is_traced[x->call->method])
        return;
    if (s->traces_next || tracing_draw(x->node->tracing, x->rq.env))
        tracing_begin(x->node, &x->rq, s->traces_next ? &s->next_trace : NULL);
    s->traces_next = false;
}

static void co_fn thrift_end_trace(thrift_context *x, int result)
{
    if (result < 0)
        TRACE(&x->rq, "%s", audit_request_traced_error(x->audit, result));
    traced_request what = {.request = thrift_method_name(x->call->method),
                           .query = audit_request_statement(x->audit)};
    tracing_end(x->node, &x->rq, &what);
}

/* ---- slow calls ---- */

/* The audit log's description has the column family or the statement. CQL 2 is not quoted, because
 * its values can look like names. */
__attribute__((cold)) static void record_slow(thrift_context *x, int64_t began_us, int result)
{
    audit_request described = {.rq = &x->rq};
    audit_thrift_describe(&described, x);
    const audit_action *first = described.n_actions ? described.actions : &(audit_action){0};
    slow_request what = {.protocol = "thrift",
                         .keyspace = x->keyspace,
                         .call = thrift_method_name(x->call->method),
                         .began_us = began_us,
                         .result = result,
                         .table = first->subject.scope};
    if (first->language == AUDIT_CQL3)
        what.call = NULL, what.cql = first->text;
    else if (first->subject.scope.n)
        what.call = arena_printf(x->rq.arena, "%s on %s", what.call,
                                 arena_str(x->rq.arena, first->subject.scope));
    slow_query_record(x->node->slow_queries, &x->rq, &what);
}

/* ---- dispatch ---- */

/* No part of an answer is known in advance, so a client that has closed cannot be probed. */
static bool has_left(void *s)
{
    return stream_is_broken(s);
}

typedef struct call_work {
    request_work work;
    thrift_session *session;
} call_work;

/* Waits for the rate limit of the user's service level, and applies the level. Thrift has no
 * warnings, and no option by which a client could refuse a pause. */
static int co_fn enter_level(request *rq, const char **ret_warning)
{
    connection *c = &container_of(rq->work, call_work, work)->session->base;
    const int r = c->has_paid ? 0 : level_await_rate((throttle){c, c}, rq, NULL);
    c->has_paid = false;
    (void)ret_warning;
    level_apply(rq);
    return r;
}

/* Applies the service level and the timeout to a call that reads or writes rows of the session's
 * keyspace. */
static int co_fn limit_rows(thrift_context *x, limited_request kind)
{
    const int r = x->rq.work->limit.throttle ? cql_admit(&x->rq, x->keyspace, NULL) : 0;
    coordinator_limit_request(x->node->coordinator, &x->rq, kind);
    return r;
}

/* A call that carries a statement gets its limit when the statement's kind is known. */
static int co_fn limit_call(thrift_context *x)
{
    switch (x->call->method) {
    case THRIFT_METHOD_GET:
    case THRIFT_METHOD_GET_SLICE:
    case THRIFT_METHOD_GET_COUNT:
    case THRIFT_METHOD_MULTIGET_SLICE:
    case THRIFT_METHOD_MULTIGET_COUNT:
    case THRIFT_METHOD_GET_MULTI_SLICE:
        return limit_rows(x, LIMITED_READ);
    case THRIFT_METHOD_GET_RANGE_SLICES:
    case THRIFT_METHOD_GET_INDEXED_SLICES:
    case THRIFT_METHOD_GET_PAGED_SLICE:
        return limit_rows(x, LIMITED_SCAN);
    case THRIFT_METHOD_INSERT:
    case THRIFT_METHOD_ADD:
    case THRIFT_METHOD_CAS:
    case THRIFT_METHOD_REMOVE:
    case THRIFT_METHOD_REMOVE_COUNTER:
    case THRIFT_METHOD_BATCH_MUTATE:
    case THRIFT_METHOD_ATOMIC_BATCH_MUTATE:
        return limit_rows(x, LIMITED_WRITE);
    default:
        return 0;
    }
}

static int co_fn run_call(thrift_context *x)
{
    enum thrift_method method = x->call->method;
    if (x->session->base.is_barred)
        return node_refuse_barred(x->rq.err);
    if ((size_t)method >= ARRAY_LEN(handlers) || !handlers[method])
        return err_set(x->rq.err, ERR_NOT_SUPPORTED, "%s is not supported yet",
                       thrift_method_name(method));
    begin_trace(x);
    if (x->rq.trace || audit_is_enabled(x->node->audit))
        x->audit = audit_request_begin(x->node, &x->rq, "thrift", x->keyspace);
    int r = access_is_checked(x->node->cql) ? thrift_check_access(x) : 0;
    if (r < 0)
        return r;
    call_work own = {{.limit = {has_left, x->session->stream, x->session->queued_us}}, x->session};
    x->rq.work = &own.work;
    if (x->rq.user && user_level(&x->rq))
        own.work.limit.throttle = enter_level;
    int64_t began_us = env_mono_us(x->rq.env);
    if ((r = limit_call(x)) == 0)
        r = handlers[method](x);
    began_us += own.work.limit.paused_us;
    x->rq.deadline = NO_DEADLINE; /* the level's timeout does not cover the trace */
    x->rq.has_timeout = false;
    x->schema = schema_unref(x->schema);
    thrift_note_shape(x, NULL, THRIFT_READ);
    bool failed = r < 0 && !(r == ERR_NOT_FOUND && method == THRIFT_METHOD_GET);
    statement_stats_record(x->node->statement_stats, &x->rq, began_us, failed);
    if (slow_query_is_due(x->node->slow_queries, x->rq.env, began_us) && is_traced[method])
        record_slow(x, began_us, r);
    x->rq.work = NULL;
    return r;
}

void co_fn thrift_run(thrift_session *s, const thrift_call *call, const request *rq)
{
    must_be(s->worker->node, NODE_MAGIC);
    thrift_context x = {.session = s,
                        .node = s->worker->node,
                        .call = call,
                        .rq = *rq,
                        .record = audit_thrift_record,
                        .keyspace = s->client.keyspace};
    if (call->method == THRIFT_METHOD_UNKNOWN) {
        answer_unknown(&x);
        return;
    }
    x.rq.user = s->base.user;
    int r = run_call(&x);
    if (x.audit)
        audit_thrift_record(&x, r);
    if (r < 0 && !s->base.login_undecided)
        thrift_answer_error(&x, r);
    if (x.audit) {
        if (x.rq.trace)
            thrift_end_trace(&x, r);
        audit_request_end(x.audit, r);
    }
    statement_unref(x.prepared);
}
