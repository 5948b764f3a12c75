/* The requests of sstableloader (proto/native/load.h). */
#include "cql/modify/load.h"
#include "cql/auth/access.h"
#include "proto/native/load.h"
#include "server/native/audit.h"
#include "server/native/call.h"
#include "server/thrift/schema/cf_def.h"

static void audit_as(native_call *r, const char *name, audit_subject subject)
{
    if (r->audit)
        audit_request_add(r->audit, (audit_action){.text = bytes_str(name), .subject = subject});
}

int co_fn native_handle_load_schema(native_call *r)
{
    const char *keyspace;
    read_result *rows[SCHEMA_SOURCES];
    int e = native_read_load_schema(r->q.text, r->rq->arena, &keyspace, r->rq->err);
    if (e < 0)
        return e;
    audit_as(r, "LOAD_SCHEMA",
             (audit_subject){.type = AUDIT_DESCRIBE, .keyspace = bytes_str(keyspace)});
    e = cql_read_schema_rows(r->c->worker->node->cql, r->rq, keyspace, rows);
    if (e < 0)
        return e;
    size_t at = native_answer(r, OP_LOAD_SCHEMA, 0);
    buf *out = native_output(r->c);
    for (unsigned i = 0; i < SCHEMA_SOURCES; i++) {
        size_t length_at = out->n;
        buf_be32(out, 0);
        read_result_encode(rows[i], out);
        put_be32(out->p + length_at, (uint32_t)(out->n - length_at - 4));
    }
    native_finish(r->c, at);
    return 0;
}

static int co_fn answer_void(native_call *r)
{
    size_t at = native_answer(r, OP_RESULT, 0);
    buf_be32(native_output(r->c), RESULT_KIND_VOID);
    native_finish(r->c, at);
    return 0;
}

int co_fn native_handle_load_family(native_call *r)
{
    request *rq = r->rq;
    cql *q = r->c->worker->node->cql;
    thrift_call call = {0};
    table_draft t;
    int e = thrift_decode_call(r->q.text, rq->arena, &call, rq->err);
    if (e == ERR_OVERLOADED)
        return e;
    if (e < 0 || call.method != THRIFT_METHOD_SYSTEM_ADD_COLUMN_FAMILY)
        return err_set(rq->err, ERR_PROTOCOL, "Malformed LOAD_FAMILY message");
    const thrift_cf_def *d = &((const thrift_system_add_column_family_args *)call.args)->cf_def;
    const char *keyspace = arena_str(rq->arena, d->keyspace);
    audit_as(r, "LOAD_FAMILY", (audit_subject){AUDIT_CREATE_TABLE, d->keyspace, d->name, NULL});
    e = access_check(
        q, rq, &(need){NEED_PERMISSION, MAY_CREATE, {ON_DATA, keyspace, ALL_TABLES}, NULL}, 1);
    if (e == 0 && keyspace_is_system(keyspace))
        e = err_set(rq->err, ERR_UNAUTHORIZED, "%s keyspace is not user-modifiable.", keyspace);
    e = e < 0 ? e : cf_def_to_draft(d, NULL, rq->arena, &t, rq->err);
    e = e < 0 ? e : cql_create_table(q, rq, &t);
    return e < 0 ? e : answer_void(r);
}

int co_fn native_handle_load(native_call *r)
{
    native_load m;
    int e = native_read_load(r->q.text, r->rq->arena, &m, r->rq->err);
    if (e < 0)
        return e;
    audit_as(r, "LOAD",
             (audit_subject){AUDIT_UPDATE, bytes_str(m.keyspace), bytes_str(m.table), NULL});
    e = cql_load(r->c->worker->node->cql, r->rq,
                 &(load_request){m.keyspace, m.table, m.cl, m.n, m.mutations});
    return e < 0 ? e : answer_void(r);
}
