/* CQL 2 over Thrift: execute_cql_query and its prepared form. */
#include "coordinator/timeouts.h"
#include "cql/thrift_ids.h"
#include "server/thrift/calls/needs.h"
#include "server/thrift/cql2/cql2.h"

/* ---- what statements need ---- */

typedef int declare_fn(cql2_run *q, needs *all);

static int declare_use(cql2_run *q, needs *all)
{
    (void)q;
    needs_add_login(all);
    return 0;
}

static int need_on(cql2_run *q, needs *all, permission p, const cql2_table *t)
{
    return thrift_need(q->x, all, p, t->keyspace, t->name);
}

static int declare_select(cql2_run *q, needs *all)
{
    return need_on(q, all, MAY_SELECT, &q->statement->select.table);
}

static int declare_batch(cql2_run *q, needs *all)
{
    const cql2_batch *b = &q->statement->batch;
    int r = 0;
    needs_add_login(all); /* it may be empty */
    for (uint32_t i = 0; i < b->n && r == 0; i++)
        r = need_on(q, all, MAY_MODIFY, &b->at[i].table);
    return r;
}

static int declare_truncate(cql2_run *q, needs *all)
{
    return need_on(q, all, MAY_MODIFY, &q->statement->table);
}

static int declare_create_keyspace(cql2_run *q, needs *all)
{
    (void)q;
    needs_add_permissions(all, MAY_CREATE, (resource){.root = ON_DATA});
    return 0;
}

static int declare_drop_keyspace(cql2_run *q, needs *all)
{
    return thrift_need(q->x, all, MAY_DROP, q->statement->name, BYTES_NULL);
}

static int declare_create_table(cql2_run *q, needs *all)
{
    return thrift_need(q->x, all, MAY_CREATE, BYTES_NULL, BYTES_LIT(ALL_TABLES));
}

static int declare_alter_table(cql2_run *q, needs *all)
{
    return thrift_need(q->x, all, MAY_ALTER, BYTES_NULL, q->statement->name);
}

static int declare_drop_table(cql2_run *q, needs *all)
{
    return thrift_need(q->x, all, MAY_DROP, BYTES_NULL, q->statement->name);
}

static int declare_create_index(cql2_run *q, needs *all)
{
    return thrift_need(q->x, all, MAY_ALTER, BYTES_NULL, q->statement->on);
}

/* The table is looked up once, so the statement changes the table that was checked. */
static int declare_drop_index(cql2_run *q, needs *all)
{
    int r = cql2_find_indexed(q, &q->indexed);
    return r < 0 ? r : thrift_need(q->x, all, MAY_ALTER, BYTES_NULL, q->indexed);
}

/* ---- dispatch ---- */

static const struct kind {
    declare_fn *declare;
    cql2_fn *run;
} kinds[] = {
    [CQL2_USE] = {declare_use, cql2_use},
    [CQL2_SELECT] = {declare_select, cql2_select_rows},
    [CQL2_BATCH] = {declare_batch, cql2_write_batch},
    [CQL2_TRUNCATE] = {declare_truncate, cql2_truncate},
    [CQL2_CREATE_KEYSPACE] = {declare_create_keyspace, cql2_create_keyspace},
    [CQL2_CREATE_TABLE] = {declare_create_table, cql2_create_table},
    [CQL2_CREATE_INDEX] = {declare_create_index, cql2_create_index},
    [CQL2_DROP_KEYSPACE] = {declare_drop_keyspace, cql2_drop_keyspace},
    [CQL2_DROP_TABLE] = {declare_drop_table, cql2_drop_table},
    [CQL2_DROP_INDEX] = {declare_drop_index, cql2_drop_index},
    [CQL2_ADD_COLUMN] = {declare_alter_table, cql2_alter_table},
    [CQL2_ALTER_COLUMN] = {declare_alter_table, cql2_alter_table},
    [CQL2_DROP_COLUMN] = {declare_alter_table, cql2_alter_table},
    [CQL2_ALTER_TABLE] = {declare_alter_table, cql2_alter_table},
};

/* Applies the service level and the timeout to a statement that reads or writes rows. Its needs
 * name the keyspaces. */
static int co_fn limit_statement(cql2_run *q, const needs *all)
{
    int r = 0;
    for (const need *n = all->at; n < all->at + all->n && r == 0; n++)
        r = n->on.keyspace ? cql_admit(&q->x->rq, n->on.keyspace, NULL) : 0;
    coordinator_limit_request(q->x->node->coordinator, &q->x->rq,
                              q->statement->kind == CQL2_BATCH ? LIMITED_WRITE : LIMITED_SCAN);
    return r;
}

static int co_fn check_and_run(cql2_run *q, thrift_cql_result *ret)
{
    const struct kind *kind = &kinds[q->statement->kind];
    needs all = {.arena = q->x->rq.arena};
    int r = kind->declare ? kind->declare(q, &all) : 0;
    if (r == 0)
        r = access_check(q->x->node->cql, &q->x->rq, all.at, all.n);
    if (r == 0 && (q->statement->kind == CQL2_SELECT || q->statement->kind == CQL2_BATCH))
        r = limit_statement(q, &all);
    return r < 0 ? r : kind->run(q, ret);
}

static int co_fn checkpoint(const void *rq)
{
    return request_checkpoint(rq);
}

static int co_fn parse(const request *rq, bytes text, const cql2_statement **ret)
{
    return cql2_parse_paced(text, &(cql2_pacer){checkpoint, rq}, rq->arena, ret, rq->err);
}

static int co_fn run(thrift_context *x, bytes text, const thrift_list_bytes *values,
                     thrift_cql_result *ret)
{
    cql2_run q = {.x = x, .values = values};
    x->query = text;
    ret->type = THRIFT_CQL_RESULT_TYPE_VOID;
    int r = parse(&x->rq, text, &q.statement);
    if (r == 0 && (size_t)q.statement->n_markers != values->n)
        r = err_set(x->rq.err, ERR_INVALID,
                    "there were %d markers(?) in CQL but %zu bound variables",
                    q.statement->n_markers, values->n);
    return r < 0 ? r : check_and_run(&q, ret);
}

int co_fn thrift_call_execute_cql_query(thrift_context *x)
{
    const thrift_execute_cql_query_args *args = x->call->args;
    thrift_cql_result result = {0};
    bytes text;
    int r = thrift_check_cql_version(x, 2);
    if (r == 0)
        r = thrift_query_text(x, args->query, args->compression, &text);
    if (r == 0)
        r = run(x, text, &(thrift_list_bytes){0}, &result);
    if (r == 0)
        thrift_answer(x, &(thrift_execute_cql_query_reply){.success = &result});
    return r;
}

int co_fn thrift_call_prepare_cql_query(thrift_context *x)
{
    const thrift_prepare_cql_query_args *args = x->call->args;
    const cql2_statement *s;
    bytes text;
    int r = thrift_check_cql_version(x, 2);
    if (r == 0)
        r = thrift_query_text(x, args->query, args->compression, &text);
    if (r == 0)
        r = parse(&x->rq, text, &s);
    if (r < 0)
        return r;
    thrift_cql_prepared_result p = {.item_id = cql_thrift_id(x->node->cql, &x->rq, "", text),
                                    .count = s->n_markers};
    cql2_prepared_add(&x->session->prepared, p.item_id, text);
    thrift_answer(x, &(thrift_prepare_cql_query_reply){.success = &p});
    return 0;
}

int co_fn thrift_call_execute_prepared_cql_query(thrift_context *x)
{
    const thrift_execute_prepared_cql_query_args *args = x->call->args;
    thrift_cql_result result = {0};
    int r = thrift_check_cql_version(x, 2);
    if (r < 0)
        return r;
    bytes text = cql2_prepared_find(&x->session->prepared, args->item_id);
    if (!text.p)
        return err_set(x->rq.err, ERR_INVALID,
                       "Prepared query with ID %d not found (either the query was not prepared on "
                       "this connection or too many have been prepared since)",
                       (int)args->item_id);
    r = run(x, text, &args->values, &result);
    if (r == 0)
        thrift_answer(x, &(thrift_execute_prepared_cql_query_reply){.success = &result});
    return r;
}
