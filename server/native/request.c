/* Requests of the binary protocol: from a decoded message through cql/ to a response. */
#include <stdio.h>

#include "base/must.h"
#include "cql/auth/access.h"
#include "server/clients/barred.h"
#include "server/native/audit.h"
#include "server/native/call.h"
#include "server/native/handoff.h"
#include "server/observe/audit/audit.h"
#include "server/observe/slow_queries.h"
#include "server/observe/statement_stats.h"
#include "server/observe/tracing.h"

enum { STARTUP_KEPT_MAX = 4 << 10, INFLATE_HERE_MAX = 1 << 20 };

/* A client that has asked for the trace hears its id before all else. */
__attribute__((cold)) static void put_tracing_id(native_call *r, size_t at)
{
    buf *out = native_output(r->c);
    if (!(r->h->flags & NATIVE_TRACING))
        return;
    out->p[at + 1] |= NATIVE_TRACING;
    buf_bytes(out, uuid_bytes(trace_session(r->rq->trace)));
}

size_t co_fn native_answer(native_call *r, native_opcode opcode, int flags)
{
    native_header h = {.version = r->h->version,
                       .response = true,
                       .flags = (uint8_t)flags,
                       .opcode = opcode,
                       .stream = r->h->stream};
    if (__builtin_expect(r->audit != NULL, 0) && opcode != OP_ERROR)
        audit_request_record(r->audit, 0);
    if (__builtin_expect(r->c->streaming, 0))
        native_wait_for_large_answer(r->c);
    size_t at = native_begin(native_output(r->c), &h);
    if (__builtin_expect(r->rq->trace != NULL, 0))
        put_tracing_id(r, at);
    return at;
}

/* ---- the handshake ---- */

static int agree_compression(native_connection *c, bytes name, err_info *e)
{
    if (bytes_eq_str_nocase(name, "lz4"))
        c->compression = NATIVE_LZ4;
    else if (bytes_eq_str_nocase(name, "snappy") && c->version >= 5)
        return err_set(e, ERR_PROTOCOL, "Snappy compression is not supported in protocol V5");
    else if (bytes_eq_str_nocase(name, "snappy"))
        c->compression = NATIVE_SNAPPY;
    else if (name.n && !bytes_eq_str_nocase(name, "none"))
        return err_set(e, ERR_PROTOCOL, "Unknown compression algorithm: %.*s", (int)name.n, name.p);
    return 0;
}

/* "3.0.0" or later, as drivers announce what they can make use of. */
static int check_cql_version(bytes given, err_info *e)
{
    unsigned major = 0, i = 0;
    for (; i < given.n && i < 4 && given.p[i] >= '0' && given.p[i] <= '9'; i++)
        major = 10 * major + given.p[i] - '0';
    if (major >= 3 && i < given.n && given.p[i] == '.')
        return 0;
    return err_set(e, ERR_PROTOCOL,
                   "CQL version %.*s is not supported by the binary protocol (supported version "
                   "are >= 3.0.0)",
                   (int)given.n, given.p);
}

/* For those who ask who is connected. What is too long to be any driver's is not kept. */
static void keep_startup(native_connection *c, const native_pairs *options)
{
    buf_be16(&c->startup, (uint16_t)options->n);
    for (unsigned i = 0; i < options->n; i++) {
        native_put_string(&c->startup, options->names[i]);
        native_put_string(&c->startup, options->values[i]);
    }
    if (c->startup.n > STARTUP_KEPT_MAX)
        buf_done(&c->startup);
}

static int handle_startup(native_call *r)
{
    native_connection *c = r->c;
    native_compression before = c->compression;
    bool version = false;
    if (c->base.is_barred)
        return node_refuse_barred(r->rq->err);
    if (c->greeted)
        return err_set(r->rq->err, ERR_PROTOCOL, "Unexpected message STARTUP, %s",
                       c->ready ? "the connection is ready" : "expecting AUTH_RESPONSE");
    for (unsigned i = 0; i < r->q.startup.n; i++) {
        bytes name = r->q.startup.names[i], value = r->q.startup.values[i];
        if (bytes_eq_str(name, "CQL_VERSION")) {
            version = true;
            int e = check_cql_version(value, r->rq->err);
            if (e < 0)
                return e;
        } else if (bytes_eq_str_nocase(name, "COMPRESSION")) {
            int e = agree_compression(c, value, r->rq->err);
            if (e < 0)
                return e;
        } else if (bytes_eq_str(name, "THROW_ON_OVERLOAD")) {
            c->throw_on_overload = bytes_eq_str(value, "1");
        } else if (bytes_eq_str(name, NATIVE_RATE_LIMIT_OPTION)) {
            c->knows_rate_limit_error = true;
        }
    }
    if (!version) {
        c->compression = before;
        return err_set(r->rq->err, ERR_PROTOCOL, "Missing value CQL_VERSION in STARTUP message");
    }
    c->greeted = true;
    c->ready = !node_requires_login(c->worker->node);
    keep_startup(c, &r->q.startup);
    if (c->ready)
        native_end(native_output(c), native_answer(r, OP_READY, 0));
    else
        native_request_login(r);
    c->checked = c->version >= 5;
    return 0;
}

/* A driver that takes one node for ScyllaDB ignores system.peers_v2, and so assumes that all nodes
 * have one native port. */
static bool can_pass_for_scylla(native_call *r)
{
    ring *now = coordinator_ring(r->c->worker->node->coordinator, r->rq->env);
    bool can = true;
    for (unsigned i = 0; i < now->n_endpoints && can; i++)
        can = now->endpoints[i].native_port == now->endpoints[now->local].native_port;
    ring_unref(now);
    return can;
}

static int handle_options(native_call *r)
{
    size_t at = native_answer(r, OP_SUPPORTED, 0);
    native_put_supported(native_output(r->c), r->c->worker->node->info.cql_version,
                         can_pass_for_scylla(r));
    native_finish(r->c, at);
    return 0;
}

static int handle_register(native_call *r)
{
    unsigned events = 0;
    for (unsigned i = 0; i < r->q.n_events; i++) {
        int kind = events_kind(r->q.events[i]);
        if (kind < 0)
            return err_set(r->rq->err, ERR_PROTOCOL, "Invalid value '%.*s' for Type",
                           (int)r->q.events[i].n, r->q.events[i].p);
        events |= 1u << kind;
    }
    r->c->events |= events;
    list_remove(&r->c->listening);
    list_push(&r->c->worker->listeners, &r->c->listening);
    native_finish(r->c, native_answer(r, OP_READY, 0));
    return 0;
}

/* ---- results ---- */

static bool payload_comes_back(const native_call *r)
{
    return r->q.payload.p && strcmp(r->c->worker->node->config->query_handler,
                                    "CustomPayloadMirroringQueryHandler") == 0;
}

/* What comes before any result. */
static size_t begin_result(native_call *r, unsigned n_warnings, const char *const *warnings)
{
    bool warn = n_warnings && r->c->version >= 4, payload = payload_comes_back(r);
    size_t at =
        native_answer(r, OP_RESULT, (warn ? NATIVE_WARNING : 0) | (payload ? NATIVE_PAYLOAD : 0));
    buf *out = native_output(r->c);
    if (warn)
        native_put_string_list(out, n_warnings, warnings);
    if (payload)
        buf_put(out, r->q.payload.p, r->q.payload.n);
    return at;
}

static size_t size_of_values(const native_rows *rows)
{
    size_t n = rows->n_rows * rows->n_columns, size = 4 * n;
    for (size_t i = 0; i < n; i++)
        size += rows->values[i].n;
    return size;
}

static void set_keyspace(native_connection *c, void *name)
{
    snprintf(c->client.keyspace, sizeof c->client.keyspace, "%s", (const char *)name);
}

/* A USE on a proxy has changed only its copy of the session. */
static int co_fn answer_result(native_call *r, const cql_result *result)
{
    native_connection *c = r->c;
    if (result->kind == RESULT_SET_KEYSPACE && c->origin && !r->q.params.keyspace.p)
        handoff_call_origin(c, set_keyspace, (void *)result->keyspace);
    size_t at = begin_result(r, result->n_warnings, result->warnings);
    buf *out = native_output(c);
    switch (result->kind) {
    case RESULT_VOID:
        buf_be32(out, RESULT_KIND_VOID);
        break;
    case RESULT_ROWS: {
        native_rows rows = {result->n_columns, result->columns,      result->n_rows,
                            result->values,    result->paging_state, r->q.params.skip_metadata,
                            r->new_metadata_id};
        size_t size = size_of_values(&rows);
        if (size > ANSWER_PIECE)
            return native_send_large(r, at, &rows, size);
        native_put_rows(out, c->version, &rows);
        break;
    }
    case RESULT_SET_KEYSPACE:
        buf_be32(out, RESULT_KIND_SET_KEYSPACE);
        native_put_string(out, bytes_str(result->keyspace));
        break;
    case RESULT_SCHEMA_CHANGE:
        buf_be32(out, RESULT_KIND_SCHEMA_CHANGE);
        native_put_schema_change(out, result->change, result->target, result->change_keyspace,
                                 result->change_name);
        break;
    }
    native_finish(r->c, at);
    return 0;
}

static query native_query_of(const native_params *p)
{
    return (query){
        .cl = p->cl,
        .serial_cl = p->serial_cl,
        .n_values = p->n_values,
        .values = p->values,
        .names = p->names,
        .page_size = p->page_size,
        .paging_state = p->paging_state,
        .timestamp_us = p->timestamp_us,
        .now_s = p->has_now ? &p->now_s : NULL,
    };
}

/* Who asks: names without a keyspace mean the request's, if it has one. */
static cql_client *client_of(native_call *r)
{
    bytes keyspace = r->q.params.keyspace;
    if (!keyspace.p)
        return &r->c->client;
    cql_client *c = arena_new(r->rq->arena, cql_client);
    snprintf(c->keyspace, sizeof c->keyspace, "%.*s", (int)keyspace.n, (const char *)keyspace.p);
    return c;
}

static void probe_client(native_connection *c, void *ret_has_left)
{
    *(bool *)ret_has_left = native_probe_client(c);
}

/* Whether the client has left. A proxy stores the result too, so that the errors of its requests
 * are not counted. */
static bool co_fn has_left(void *arg)
{
    native_connection *c = arg;
    bool left = false;
    handoff_call_origin(c, probe_client, &left);
    c->has_left |= left;
    return left;
}

/* These two surround a statement. The second needs its shape, so it precedes the release of a
 * prepared statement. The first returns the time of the start. */
static inline int64_t begin_statement(native_call *r)
{
    r->work = (request_work){.limit = {has_left, r->c, r->queued_us}};
    r->rq->work = &r->work;
    if (__builtin_expect(native_has_rate_limit(r->c) || (r->rq->user && user_level(r->rq)), 0))
        native_apply_rate_limits(r);
    return env_mono_us(r->rq->env);
}

/* Lets a QUERY or an EXECUTE end before its write's sync. A trace and an audit entry need the
 * outcome, so their requests wait. */
static inline void offer_to_hold_reply(native_call *r)
{
    if (r->c->worker->node->config->commitlog_sync != COMMITLOG_PERIODIC && !r->audit &&
        !r->q.payload.p)
        r->work.unsynced = &r->unsynced;
}

/* Answers a statement that has succeeded, unless its reply is to be held. Only a void result
 * without warnings is. A statement that is already slow stays, to be recorded with its values. */
static inline int co_fn answer_statement(native_call *r, const cql_result *result, int64_t began_us)
{
    if (r->unsynced.at.source) {
        if (!result->n_warnings && r->work.shape &&
            !slow_query_is_due(r->c->worker->node->slow_queries, r->rq->env, began_us))
            return 0;
        int e = sync_point_await(r->rq->env, r->unsynced.at, r->rq->err);
        e = coordinator_end_write(r->c->worker->node->coordinator, r->rq->env, &r->unsynced, e,
                                  r->rq->err);
        r->unsynced.at.source = NULL;
        if (e < 0)
            return e;
    }
    return answer_result(r, result);
}

static inline void end_statement(native_call *r, int64_t began_us, int result)
{
    node *n = r->c->worker->node;
    began_us += r->work.limit.paused_us;
    if (result == 0 && r->unsynced.at.source) {
        statement_stats_begin(n->statement_stats, r->rq);
        native_hold_reply(r, began_us);
        r->rq->work = NULL;
        return;
    }
    bool brief = r->work.shape && statement_stats_record(n->statement_stats, r->rq, began_us,
                                                         result < 0 && !r->c->has_left) == began_us;
    if (!brief && slow_query_is_due(n->slow_queries, r->rq->env, began_us))
        native_record_slow(r, began_us, result);
    r->rq->work = NULL;
}

static int co_fn handle_query(native_call *r)
{
    query o = native_query_of(&r->q.params);
    cql_result result;
    o.text = r->q.text;
    int64_t began_us = begin_statement(r);
    offer_to_hold_reply(r);
    int e = cql_query(r->c->worker->node->cql, r->rq, client_of(r), &o, &result);
    if (e == 0)
        e = answer_statement(r, &result, began_us);
    end_statement(r, began_us, e);
    return e;
}

/* Clients that know the result columns may do without them. Since version 5 they say which they
 * know, and hear when these are others now. What a modification answers depends on whether it was
 * applied: that is told each time. */
static void judge_metadata(native_call *r, const statement_info *i)
{
    bytes id = bytes_of(i->columns_id, sizeof i->columns_id);
    bool changed = r->c->version >= 5 && i->is_select && !bytes_eq(r->q.metadata_id, id);
    if (changed)
        r->new_metadata_id = id;
    r->q.params.skip_metadata &= i->is_select && !changed;
}

/* ---- prepared statements ----
 * Their references are counted by all workers, who would wait for each other at every request. So a
 * worker counts its own requests' holds on those that it used last, and makes them references when
 * another statement takes the place. */

typedef struct statement_hold {
    statement *statement;
    recent_statement *at;
    unsigned before; /* at->before: it is counted there */
} statement_hold;

static void replace_recent(recent_statement *at, statement *s)
{
    for (unsigned i = 0; i < at->users; i++)
        statement_ref(at->statement);
    statement_unref(at->statement);
    *at = (recent_statement){.statement = s, .before = at->before + 1};
}

static int hold_statement(native_call *r, bytes id, statement_hold *ret)
{
    worker *w = r->c->worker;
    recent_statement *at = &w->recent[recent_statement_slot(id)];
    statement *s = at->statement;
    bool found =
        s && ++at->uses < RECENT_USES && statement_is_fresh(w->node->cql, r->rq, s) &&
        bytes_eq(id, bytes_of(statement_get_info(s)->id, sizeof statement_get_info(s)->id));
    int e = found ? 0 : cql_find(w->node->cql, r->rq, id, &s);
    if (e < 0)
        return e;
    if (!found)
        replace_recent(at, s);
    at->users++;
    *ret = (statement_hold){s, at, at->before};
    if (__builtin_expect(r->audit != NULL, 0))
        audit_native_found(r, s);
    return 0;
}

/* Zeros are fine. */
static void leave_statement(const statement_hold *h)
{
    if (h->at && h->at->before == h->before)
        h->at->users--;
    else
        statement_unref(h->statement);
}

static int co_fn handle_execute(native_call *r)
{
    query o = native_query_of(&r->q.params);
    cql_result result;
    statement_hold held;
    int e = hold_statement(r, r->q.id, &held);
    if (e < 0)
        return e;
    o.statement = held.statement;
    judge_metadata(r, statement_get_info(o.statement));
    int64_t began_us = begin_statement(r);
    offer_to_hold_reply(r);
    e = cql_execute(r->c->worker->node->cql, r->rq, &r->c->client, &o, &result);
    if (e == 0)
        e = answer_statement(r, &result, began_us);
    end_statement(r, began_us, e);
    leave_statement(&held);
    return e;
}

static int handle_prepare(native_call *r)
{
    statement *s;
    int e = cql_prepare(r->c->worker->node->cql, r->rq, client_of(r), r->q.text, &s);
    if (e < 0)
        return e;
    const statement_info *i = statement_get_info(s);
    native_prepared p = {bytes_of(i->id, 16), i->n_markers,
                         i->markers,          i->n_key,
                         i->key_indexes,      i->n_columns,
                         i->columns,          bytes_of(i->columns_id, sizeof i->columns_id)};
    size_t at = begin_result(r, 0, NULL);
    native_put_prepared(native_output(r->c), r->c->version, &p);
    native_finish(r->c, at);
    statement_unref(s);
    return 0;
}

static int co_fn handle_batch(native_call *r)
{
    batch_entry *entries = arena_array(r->rq->arena, batch_entry, r->q.n_batch);
    statement_hold *held = arena_array(r->rq->arena, statement_hold, r->q.n_batch);
    batch b = {(batch_type)r->q.batch_type, r->q.n_batch, entries, native_query_of(&r->q.params)};
    cql_result result;
    int64_t began_us = begin_statement(r);
    int e = 0;
    for (unsigned i = 0; i < r->q.n_batch && e == 0; i++) {
        const native_batch_entry *in = &r->q.batch[i];
        entries[i] =
            (batch_entry){.text = in->text_or_id, .n_values = in->n_values, .values = in->values};
        if (in->prepared)
            e = hold_statement(r, in->text_or_id, &held[i]);
        entries[i].prepared = held[i].statement;
    }
    if (e == 0)
        e = cql_batch(r->c->worker->node->cql, r->rq, client_of(r), &b, &result);
    if (e == 0)
        e = answer_result(r, &result);
    end_statement(r, began_us, e);
    for (unsigned i = 0; i < r->q.n_batch; i++)
        leave_statement(&held[i]);
    return e;
}

static const struct handler {
    const char *name;
    int (*run)(native_call *r);
    need_kind needs;    /* a statement has needs of its own besides */
    const char *traced; /* what traces call it; NULL: it has none */
} handlers[] = {
    [OP_STARTUP] = {"STARTUP", handle_startup, NEED_NOTHING},
    [OP_OPTIONS] = {"OPTIONS", handle_options, NEED_NOTHING},
    [OP_QUERY] = {"QUERY", handle_query, NEED_LOGIN, "Execute CQL3 query"},
    [OP_PREPARE] = {"PREPARE", handle_prepare, NEED_LOGIN, "Preparing CQL3 query"},
    [OP_EXECUTE] = {"EXECUTE", handle_execute, NEED_LOGIN, "Execute CQL3 prepared query"},
    [OP_REGISTER] = {"REGISTER", handle_register, NEED_LOGIN},
    [OP_BATCH] = {"BATCH", handle_batch, NEED_LOGIN, "Execute batch of CQL3 queries"},
    [OP_AUTH_RESPONSE] = {"AUTH_RESPONSE", native_handle_login, NEED_NOTHING},
    [OP_LOAD_SCHEMA] = {"LOAD_SCHEMA", native_handle_load_schema, NEED_LOGIN},
    [OP_LOAD_FAMILY] = {"LOAD_FAMILY", native_handle_load_family, NEED_LOGIN},
    [OP_LOAD] = {"LOAD", native_handle_load, NEED_LOGIN},
};

static bool wants_trace(const native_call *r)
{
    return r->h->flags & NATIVE_TRACING || tracing_draw(r->c->worker->node->tracing, r->rq->env);
}

typedef struct inflation {
    native_call *call;
    arena *arena;
    bytes body;
    int result;
} inflation;

static void inflate_now(void *arg)
{
    inflation *x = arg;
    const native_connection *c = x->call->c;
    size_t max = (size_t)c->worker->node->config->native_transport_max_frame_size_bytes;
    x->result = native_decompress(c->compression, &x->body, max, x->arena, x->call->rq->err);
}

/* On another thread, because decompression cannot yield. It is charged before it begins. */
static void co_fn inflate_elsewhere(inflation *x, size_t n)
{
    const request *rq = x->call->rq;
    arena own;
    arena_init_shared(&own, 0);
    x->arena = &own;
    account_charge(rq->account, n);
    env_offload(rq->env, POOL_IO, inflate_now, x);
    account_release(rq->account, n);
    arena_adopt(rq->arena, &own);
}

static int co_fn inflate_body(native_call *r, bytes *body)
{
    size_t n = native_inflated_size(r->c->compression, *body);
    if (!native_is_trusted(r->c) && n > client_max_before_login(&r->c->base))
        return native_refuse_before_login(r->c, n, r->rq->err);
    bool allowed = n <= (size_t)r->c->worker->node->config->native_transport_max_frame_size_bytes;
    inflation x = {r, r->rq->arena, *body, allowed ? request_reserve(r->rq, n) : 0};
    if (x.result < 0)
        return x.result;
    if (allowed && n > INFLATE_HERE_MAX)
        inflate_elsewhere(&x, n);
    else
        inflate_now(&x);
    *body = x.body;
    return x.result;
}

static int co_fn dispatch(native_call *r, bytes body)
{
    native_connection *c = r->c;
    unsigned op = r->h->opcode;
    if (op >= ARRAY_LEN(handlers) || !handlers[op].run)
        return err_set(r->rq->err, ERR_PROTOCOL, "Unknown opcode %u", op);
    if (!c->ready && handlers[op].needs != NEED_NOTHING)
        return err_set(r->rq->err, ERR_PROTOCOL, "Unexpected message %s, expecting %s",
                       handlers[op].name, c->greeted ? "AUTH_RESPONSE" : "STARTUP or OPTIONS");
    if (r->h->flags & NATIVE_COMPRESSED && c->version < 5) {
        int e = inflate_body(r, &body);
        if (e < 0)
            return e;
    }
    int e = native_read_request(r->h, body, r->rq->arena, &r->q, r->rq->err);
    if (e < 0)
        return e;
    bool traced = wants_trace(r) && handlers[op].traced;
    if (traced)
        tracing_begin(c->worker->node, r->rq, NULL);
    if (traced || audit_is_enabled(c->worker->node->audit))
        audit_native_begin(r);
    if (r->rq->user)
        e = access_check(c->worker->node->cql, r->rq, &(need){.kind = handlers[op].needs}, 1);
    return e < 0 ? e : handlers[op].run(r);
}

/* Appends the request's error as its answer. The error is counted only if the client is still there
 * to get it. */
__attribute__((cold)) static void co_fn answer_error(native_call *r)
{
    err_info *err = r->rq->err;
    size_t at = native_answer(r, OP_ERROR, 0);
    buf *out = native_output(r->c);
    if (err->code == ERR_RATE_LIMITED && r->c->knows_rate_limit_error)
        native_put_rate_limit_error(out, err);
    else
        native_put_error(out, r->c->version, err);
    native_finish(r->c, at);
    if (!r->c->has_left)
        tally_add(&r->c->worker->stats.client_errors[client_error_of(err->code)], 1);
}

__attribute__((cold)) static void end_trace(native_call *r)
{
    const struct handler *h = &handlers[r->h->opcode];
    bool has_level = r->h->opcode != OP_PREPARE;
    traced_request what = {
        .request = h->traced,
        .query = audit_request_statement(r->audit),
        .consistency = has_level ? consistency_name(r->q.params.cl) : NULL,
        .serial_consistency = has_level ? consistency_name(r->q.params.serial_cl) : NULL,
        .page_size = has_level ? r->q.params.page_size : 0,
    };
    tracing_end(r->c->worker->node, r->rq, &what);
}

bool co_fn native_handle(native_connection *c, const native_header *h, bytes body, request *rq)
{
    must_be(c->worker->node, NODE_MAGIC);
    native_call r; /* r.q is read out of the body */
    r.c = c;
    r.h = h;
    r.rq = rq;
    r.queued_us = c->queued_us;
    r.audit = NULL;
    r.new_metadata_id = BYTES_NULL;
    r.unsynced.at.source = NULL;
    rq->user = c->base.user;
    int e = dispatch(&r, body);
    if (e < 0) {
        rq->err->code = e;
        if (!rq->err->text[0])
            err_set(rq->err, e, "%s", err_text(e));
        TRACE(rq, "%s", audit_request_traced_error(r.audit, e));
        audit_native_fail(&r, h->opcode < ARRAY_LEN(handlers) ? handlers[h->opcode].name : NULL, e);
        if (!c->base.login_undecided)
            answer_error(&r);
    }
    if (__builtin_expect(!r.audit, 1))
        return e < 0 || !r.unsynced.at.source;
    if (rq->trace)
        end_trace(&r);
    audit_request_end(r.audit, e);
    return true;
}
