/* Describes a slow request of the binary protocol. */
#include "server/native/call.h"
#include "server/observe/slow_queries.h"

/* Null: the statement is no longer prepared. */
static bytes co_fn prepared_text(native_call *r, bytes id, slow_request *what)
{
    request quiet = *r->rq;
    statement *s;
    quiet.err = &(err_info){0};
    quiet.work = NULL;
    if (cql_find(r->c->worker->node->cql, &quiet, id, &s) < 0)
        return BYTES_NULL;
    const statement_info *info = statement_get_info(s);
    bytes text = arena_copy(quiet.arena, bytes_str(info->text));
    what->keyspace = arena_strdup(quiet.arena, info->keyspace);
    statement_unref(s);
    return text;
}

void co_fn native_record_slow(native_call *r, int64_t began_us, int result)
{
    const native_request *q = &r->q;
    arena *a = r->rq->arena;
    unsigned op = r->h->opcode;
    slow_request what = {.protocol = "native",
                         .consistency = consistency_name(q->params.cl),
                         .keyspace = q->params.keyspace.p ? arena_str(a, q->params.keyspace)
                                                          : r->c->client.keyspace,
                         .began_us = began_us,
                         .result = result};
    if (op == OP_BATCH)
        what.call = arena_printf(a, "BATCH of %u statements", (unsigned)q->n_batch);
    if (op == OP_BATCH && q->n_batch)
        what.cql = q->batch->prepared ? prepared_text(r, q->batch->text_or_id, &what)
                                      : q->batch->text_or_id;
    else if (op != OP_BATCH)
        what.cql = op == OP_EXECUTE ? prepared_text(r, q->id, &what) : q->text;
    if (!what.call && !what.cql.p)
        what.call = "EXECUTE of a prepared statement";
    slow_query_record(r->c->worker->node->slow_queries, r->rq, &what);
}
