#include "server/thrift/calls.h"
#include "cql/statement/expiry.h"

#include "base/must.h"
#include "server/audit/thrift.h"
#include "server/thrift/answer.h"
#include "server/thrift/declaring.h"
#include "server/thrift/masking.h"
#include "server/thrift/needs.h"

static thrift_handler *const handlers[] = {
#define X(METHOD, name) [THRIFT_METHOD_##METHOD] = thrift_call_##name,
    THRIFT_HANDLERS(X)
#undef X
};

void thrift_answer(thrift_context *x, const void *reply)
{
    must(reply && x->call->method != THRIFT_METHOD_UNKNOWN);
    thrift_send_result(x->session, &x->rq, x->call, reply);
}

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
    if (s->traces_next || tracing_chance(&x->node->tracing, x->rq.env))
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
                         .result = result};
    if (first->language == AUDIT_CQL3)
        what.call = NULL, what.cql = first->text;
    else if (first->subject.scope.n)
        what.call = arena_printf(x->rq.arena, "%s on %s", what.call,
                                 arena_str(x->rq.arena, first->subject.scope));
    slow_query_record(&x->node->slow_queries, &x->rq, &what);
}

/* ---- dispatch ---- */

static int co_fn run_call(thrift_context *x)
{
    enum thrift_method method = x->call->method;
    if ((size_t)method >= ARRAY_LEN(handlers) || !handlers[method])
        return err_set(x->rq.err, ERR_NOT_SUPPORTED, "%s is not supported yet",
                       thrift_method_name(method));
    begin_trace(x);
    if (x->rq.trace || audit_is_enabled(&x->node->audit))
        x->audit = audit_request_begin(x->node, &x->rq, "thrift", x->keyspace);
    int r = access_is_checked(x->node->cql) ? thrift_check_access(x) : 0;
    if (r < 0)
        return r;
    int64_t began_us = env_mono_us(x->rq.env);
    r = handlers[method](x);
    if (slow_query_is_due(&x->node->slow_queries, x->rq.env, began_us) && is_traced[method])
        record_slow(x, began_us, r);
    return r;
}

void co_fn thrift_run(thrift_session *s, const thrift_call *call, const request *rq)
{
    must_be(s->worker->node, NODE_MAGIC);
    thrift_context x = {.session = s,
                        .node = s->worker->node,
                        .call = call,
                        .rq = *rq,
                        .keyspace = s->client.keyspace};
    if (call->method == THRIFT_METHOD_UNKNOWN) {
        answer_unknown(&x);
        return;
    }
    x.rq.user = s->base.user;
    int r = run_call(&x);
    if (r < 0)
        thrift_answer_error(&x, r);
    if (x.audit) {
        audit_thrift_describe(x.audit, &x);
        if (x.rq.trace)
            thrift_end_trace(&x, r);
        audit_request_end(x.audit, r);
    }
    statement_unref(x.prepared);
}

int thrift_consistency(thrift_context *x, int32_t number, consistency *ret)
{
    if (!consistency_from_thrift(number, ret))
        return err_set(x->rq.err, ERR_INVALID, "Unknown consistency level %d", (int)number);
    return 0;
}

int thrift_keyspace(thrift_context *x, const schema *s, const keyspace **ret)
{
    if (!*x->keyspace)
        return err_set(x->rq.err, ERR_INVALID, "You have not set a keyspace for this session");
    *ret = schema_keyspace(s, x->keyspace);
    return *ret ? 0 : err_set(x->rq.err, ERR_INVALID, "Keyspace '%s' does not exist", x->keyspace);
}

static int expiry_overflow(void *arg, const table *t, int64_t ttl_s, bool is_default)
{
    thrift_context *x = arg;
    return cql_check_late_write(x->node->cql, &x->rq, &(late_write){t, ttl_s, is_default, NULL});
}

/* ---- column families ---- */

int thrift_find(thrift_context *x, const schema *s, bytes column_family, thrift_access access,
                column_view *ret)
{
    char name[256] = "";
    const keyspace *ks;
    if (column_family.n == 0)
        return err_set(x->rq.err, ERR_INVALID, "non-empty columnfamily is required");
    if (column_family.n < sizeof name)
        memcpy(name, column_family.p, column_family.n);
    name[column_family.n < sizeof name ? column_family.n : 0] = 0;
    const table *t = schema_table(s, x->keyspace, name);
    if (!t || t->view) { /* materialized views are CQL's alone */
        int r = thrift_keyspace(x, s, &ks);
        return r < 0 ? r
                     : err_set(x->rq.err, ERR_INVALID, "unconfigured columnfamily %.*s",
                               (int)column_family.n, (const char *)column_family.p);
    }
    if (access == (table_is_counter(t) ? THRIFT_WRITE : THRIFT_COUNT))
        return err_set(x->rq.err, ERR_INVALID,
                       "invalid operation for %scommutative columnfamily %s",
                       access == THRIFT_WRITE ? "" : "non ", name);
    if (access != THRIFT_READ && (keyspace_is_local(t->keyspace) || t->flags & TABLE_VIRTUAL))
        return err_set(x->rq.err, ERR_UNAUTHORIZED, "%s keyspace is not user-modifiable.",
                       t->keyspace);
    int r = column_view_of(t, x->rq.arena, thrift_scratch(x), ret, x->rq.err);
    if (r < 0)
        return r;
    ret->now_s = thrift_now_s(x);
    ret->max_expiry_s = cql_max_expiry_s(x->node->cql, x->rq.env);
    ret->expiry_overflow = expiry_overflow;
    ret->arg = x;
    if (ret->moving)
        declaring_go_on(x->node, t);
    return 0;
}

int thrift_open(thrift_context *x, bytes column_family, int32_t level, thrift_access access,
                thrift_target *ret)
{
    int r = thrift_consistency(x, level, &ret->cl);
    if (r < 0)
        return r;
    ret->schema = coordinator_schema(x->node->coordinator, x->rq.env);
    ret->masks = NULL;
    r = thrift_find(x, ret->schema, column_family, access, &ret->view);
    if (r == 0 && access == THRIFT_READ && ret->view.table->n_masked)
        r = thrift_find_masks(x, ret);
    if (r < 0)
        schema_unref(ret->schema);
    else
        ret->keyspace = ret->view.table->in;
    return r;
}

void thrift_close(thrift_target *t)
{
    must(t->schema);
    schema_unref(t->schema);
}
