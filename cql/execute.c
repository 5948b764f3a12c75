/* Statements run: values bound, the plan walked, a result made that outlives the statement. */
#include "coordinator/timeouts.h"
#include "cql/auth/access_statements.h"
#include "cql/auth/auth.h"
#include "cql/java/script.h"
#include "cql/modify/batch.h"
#include "cql/modify/transaction_plan.h"
#include "cql/prepare.h"
#include "cql/schema/schema.h"
#include "cql/select/paged_lists.h"
#include "cql/statement/guards.h"
#include "cql/statement/shape.h"
#include "cql/system/written_rows.h"
#include "cql/terms/timeout.h"
#include "cql/transaction.h"
#include "model/schema/restoring.h"

#define BATCH_MAX 65535 /* the binary protocol counts statements in 16 bits */

/* Values by their names; of doubles the first counts. Few are found as quickly without a map. */
typedef struct named_values {
    const query *o;
    map by_name;
} named_values;

static void named_values_init(named_values *v, const query *o)
{
    *v = (named_values){.o = o};
    for (unsigned i = o->n_values > 16 ? o->n_values : 0; i-- > 0;)
        map_put(&v->by_name, o->names[i], (void *)&o->values[i]);
}

static const bytes *named_value(const named_values *v, const char *name)
{
    if (v->by_name.n)
        return map_get(&v->by_name, bytes_str(name));
    for (unsigned i = 0; i < v->o->n_values; i++)
        if (bytes_eq_str(v->o->names[i], name))
            return &v->o->values[i];
    return NULL;
}

/* Values given by name, in the order of the markers. A name may stand for several markers. */
static int bind_names(exec *x)
{
    const statement_info *info = &x->s->info;
    bytes *values = arena_array(x->rq.arena, bytes, info->n_markers + 1);
    named_values named;
    named_values_init(&named, x->query);
    int r = 0;
    for (unsigned i = 0; i < info->n_markers && r == 0; i++) {
        const bytes *value = named_value(&named, info->markers[i].name);
        if (value)
            values[i] = *value;
        else
            r = err_set(x->rq.err, ERR_INVALID, "Missing value for bind variable %s",
                        info->markers[i].name);
    }
    map_done(&named.by_name);
    x->values = values;
    x->n_values = info->n_markers;
    return r;
}

static int bind_values(exec *x)
{
    const query *o = x->query;
    x->values = o->values;
    x->n_values = o->n_values;
    if (o->names && o->n_values) {
        int r = bind_names(x);
        if (r < 0)
            return r;
    }
    if (x->n_values != x->s->info.n_markers)
        return err_set(x->rq.err, ERR_INVALID,
                       "there were %u markers(?) in CQL but %u bound variables",
                       x->s->info.n_markers, x->n_values);
    return 0;
}

static int execute_use(exec *x, const ast_ident *name, cql_result *ret)
{
    const char *ks = arena_str(x->rq.arena, name->name);
    if (!schema_keyspace(x->s->schema, ks))
        return err_set(x->rq.err, ERR_INVALID, "Keyspace '%s' does not exist", ks);
    snprintf(x->client->keyspace, sizeof x->client->keyspace, "%s", ks);
    ret->kind = RESULT_SET_KEYSPACE;
    ret->keyspace = ks;
    return 0;
}

static void limit_statement(exec *x, limited_request kind)
{
    coordinator_limit_request(x->q->c, &x->rq, kind);
}

/* Gives the ERR_TIMEOUT of a checkpoint the form that drivers know. No replica has seen the write,
 * so its type is never BATCH, which would promise that the batch log completes it. */
__attribute__((cold)) static int report_timeout(const exec *x, bool serial)
{
    err_info *e = x->rq.err;
    const request_limit *limit = x->rq.work ? &x->rq.work->limit : NULL;
    if (!limit || !limit->timeout_us)
        return ERR_TIMEOUT;
    e->consistency = (int)(serial ? x->query->serial_cl : x->query->cl);
    e->received = 0;
    e->block_for = 1;
    e->write_type = serial ? "CAS" : "SIMPLE";
    return e->code = limit->only_reads ? ERR_READ_TIMEOUT : ERR_WRITE_TIMEOUT;
}

static int co_fn execute_plan(exec *x, cql_result *ret)
{
    const statement *s = x->s;
    ret->kind = RESULT_VOID;
    switch (s->ast->kind) {
    case AST_SELECT:
        limit_statement(x, s->select->where.key_complete ? LIMITED_READ : LIMITED_SCAN);
        return s->masks ? execute_masked_select(x, ret) : execute_select(x, s->select, ret);
    case AST_INSERT:
    case AST_UPDATE:
    case AST_DELETE:
        limit_statement(x, LIMITED_WRITE);
        return execute_modify(x, s->modify, ret);
    case AST_BATCH:
        limit_statement(x, LIMITED_WRITE);
        return execute_batch(x, s->batch, ret);
    case AST_TRANSACTION:
        limit_statement(x, s->transaction->n_parts == s->transaction->n_reads ? LIMITED_READ
                                                                              : LIMITED_WRITE);
        return execute_transaction(x, s->transaction, ret);
    case AST_USE:
        return execute_use(x, s->ast->use, ret);
    case AST_TRUNCATE:
        return s->truncate->flags & TABLE_VIRTUAL
                   ? written_rows_truncate(x, s->truncate)
                   : coordinate_truncate(x->q->c, &x->rq, s->truncate);
    case AST_DESCRIBE:
        return execute_describe(x, s->ast->describe, ret);
    default:
        return ast_statement_is_ddl(s->ast) ? execute_ddl(x, ret) : execute_auth(x, ret);
    }
}

static exec exec_of(cql *q, const request *rq, cql_client *cl, const query *o)
{
    int64_t now_us = env_now_us(rq->env);
    return (exec){.q = q,
                  .rq = *rq,
                  .client = cl,
                  .query = o,
                  .now_us = now_us,
                  .now_s = o->now_s ? *o->now_s : (int32_t)(now_us / 1000000),
                  .timestamp_us = NO_TIMESTAMP};
}

/* Every statement passes here before it runs, also each entry of a batch of the binary protocol. */
static inline int co_fn check_access(exec *x, const statement *s)
{
    if (!x->q->auth->params.login)
        return 0;
    int r = access_check_statement(x, s);
    x->superuser = r == 0 && x->q->limits.guards && user_is_superuser(&x->rq);
    return r;
}

/* Fails if a restore has not finished loading the statement's table, or else applies USING TIMEOUT.
 * Few statements need either, so the others pay for only one test. x is bound to the statement's
 * values. */
__attribute__((noinline)) static int co_fn run_rare_steps(exec *x, const statement *s)
{
    return s->closed ? restoring_check(s->schema, s->closed, x->rq.err) : exec_apply_timeouts(x, s);
}

int co_fn cql_admit(request *rq, const char *keyspace, const char **ret_warning)
{
    request_limit *limit = &rq->work->limit;
    int co_fn (*throttle)(request *, const char **) = limit->throttle;
    if (!throttle || keyspace_is_system(keyspace))
        return 0;
    limit->throttle = NULL;
    return throttle(rq, ret_warning);
}

/* Admits a statement that reads or writes rows, for each keyspace that it names. */
static int co_fn admit_statement(request *rq, const statement *s, const char **ret_warning)
{
    const ast_kind kind = s->ast->kind;
    int r = 0;
    if (kind == AST_SELECT || kind == AST_TRANSACTION || s->info.is_batchable)
        return cql_admit(rq, s->info.shape.keyspace, ret_warning);
    for (unsigned i = 0; kind == AST_BATCH && i < s->batch->n && r == 0; i++)
        r = cql_admit(rq, s->batch->entries[i]->table->keyspace, ret_warning);
    return r;
}

/* Waits for the rate limits of a statement, and then updates the execution's clock. */
__attribute__((cold, noinline)) static int co_fn throttle_statement(exec *x, const statement *s)
{
    const char *warning = NULL;
    const int r = admit_statement(&x->rq, s, &warning);
    const exec resumed = exec_of(x->q, &x->rq, x->client, x->query);
    x->now_us = resumed.now_us;
    x->now_s = resumed.now_s;
    if (warning)
        exec_warn(x, warning);
    return r;
}

/* Waits if a rate limit applies to the request. Call it before the statement's timeouts start, so
 * that the pause does not count against them. */
static inline int co_fn await_rate(exec *x, const statement *s)
{
    const request_work *work = x->rq.work;
    return __builtin_expect(work && work->limit.throttle, 0) ? throttle_statement(x, s) : 0;
}

static void count_execution(cql *q, const env *e, bool prepared)
{
    executions *of = &q->ran[e->worker];
    tally_add(prepared ? &of->prepared : &of->text, 1);
}

int co_fn cql_execute(cql *q, request *rq, cql_client *cl, const query *o, cql_result *ret)
{
    must(o->statement && rq->env && rq->arena && rq->err);
    count_execution(q, rq->env, !o->text.p);
    if (rq->work)
        rq->work->shape = &o->statement->info.shape;
    statement *anew = NULL; /* the schema has changed since it was found */
    int r = statement_is_fresh(q, rq, o->statement)
                ? 0
                : statement_refresh(q, rq, statement_ref(o->statement), &anew);
    if (r < 0)
        return r;
    exec x = exec_of(q, rq, cl, o);
    x.s = anew ? anew : o->statement;
    *ret = (cql_result){.kind = RESULT_VOID};
    r = await_rate(&x, x.s);
    if (r == 0)
        r = bind_values(&x);
    if (r == 0)
        r = check_access(&x, x.s);
    if (r == 0)
        r = guard_statement(&x, x.s);
    if (r == 0 && x.s->has_rare_steps)
        r = run_rare_steps(&x, x.s);
    if (r == 0)
        r = execute_plan(&x, ret);
    if (r == ERR_TIMEOUT) {
        const ast_statement *ast = o->statement->ast;
        r = report_timeout(&x, ast->kind == AST_TRANSACTION || ast_statement_is_conditional(ast));
    }
    if (x.slow_function)
        script_warn_slow(&x);
    ret->n_warnings = x.n_warnings;
    ret->warnings = x.warnings;
    if (r == 0 && rq->work)
        rq->work->rows_returned = ret->n_rows;
    /* Result columns must outlive the statement when it is not the caller's. */
    if (r == 0 && anew && ret->n_columns)
        ret->columns = result_columns_copy(ret->columns, ret->n_columns, rq->arena);
    statement_unref(anew);
    return r;
}

int co_fn cql_query(cql *q, request *rq, cql_client *cl, const query *o, cql_result *ret)
{
    query parsed = *o;
    parsed.statement =
        o->paging_state.p ? paged_lists_statement(q->paged, cl->keyspace, o->text) : NULL;
    int r = parsed.statement ? 0 : statement_new(q, rq, cl->keyspace, o->text, &parsed.statement);
    if (r < 0)
        return r;
    r = cql_execute(q, rq, cl, &parsed, ret);
    if (r == 0 && ret->n_columns)
        ret->columns = result_columns_copy(ret->columns, ret->n_columns, rq->arena);
    shape_note(rq, &parsed.statement->info.shape);
    statement_unref(parsed.statement);
    return r;
}

void cql_get_figures(const cql *q, cql_figures *ret)
{
    *ret = (cql_figures){0};
    prepared_cache_count(q->by_id, &ret->prepared, &ret->evicted);
    for (const executions *w = q->ran; w < q->ran + coordinator_workers(q->c); w++) {
        ret->ran_prepared += w->prepared;
        ret->ran_text += w->text;
        for (batch_type t = 0; t <= BATCH_COUNTER; t++)
            estimated_histogram_merge(&ret->batch_partitions[t], &w->batch_partitions[t]);
    }
}

/* ---- batches of the binary protocol ---- */

/* Borrows a prepared statement that is fresh, and takes a reference to any other. */
static int co_fn find_entry(exec *x, const batch_entry *b, statement **ret)
{
    if (!b->prepared)
        return statement_new(x->q, &x->rq, x->client->keyspace, b->text, ret);
    if (!statement_is_fresh(x->q, &x->rq, b->prepared))
        return statement_refresh(x->q, &x->rq, statement_ref(b->prepared), ret);
    *ret = b->prepared;
    return 0;
}

static int co_fn bind_entry(exec *x, const batch_entry *b, batch_content *content,
                            statement **ret_held, bound_modify *ret)
{
    int r = find_entry(x, b, ret_held);
    if (r < 0)
        return r;
    const statement *s = *ret_held;
    if (!s->info.is_batchable)
        return err_set(x->rq.err, ERR_INVALID,
                       "Invalid statement in batch: only UPDATE, INSERT and DELETE statements are "
                       "allowed.");
    if (b->n_values != s->info.n_markers)
        return err_set(x->rq.err, ERR_INVALID,
                       "Invalid amount of bind variables: there were %u markers(?) in CQL but %u "
                       "bound variables",
                       s->info.n_markers, b->n_values);
    *ret = (bound_modify){s->modify, s, b->values, b->n_values};
    r = await_rate(x, s);
    if (r == 0)
        r = check_access(x, s);
    if (r == 0)
        r = guard_statement(x, s);
    if (r == 0 && s->has_rare_steps) {
        exec_bind(x, ret);
        r = run_rare_steps(x, s);
    }
    return r < 0 ? r : batch_content_add(content, s->modify, x->rq.err);
}

int co_fn cql_batch(cql *q, request *rq, cql_client *cl, const batch *b, cql_result *ret)
{
    must(rq->env && rq->arena && rq->err && (b->entries || !b->n));
    exec x = exec_of(q, rq, cl, &b->how);
    batch_content content = {.type = b->type};
    size_t n = b->n;
    if (n > BATCH_MAX)
        return err_set(rq->err, ERR_INVALID, "A batch has at most %d statements", BATCH_MAX);
    *ret = (cql_result){.kind = RESULT_VOID};
    /* Released after the write: mutations point into them. */
    statement **held = arena_array(rq->arena, statement *, n + 1);
    bound_modify *bound = arena_array(rq->arena, bound_modify, n + 1);
    int r = n ? 0 : access_check(q, &x.rq, &(need){.kind = NEED_LOGIN}, 1);
    for (size_t i = 0; i < n && r == 0; i++) {
        r = bind_entry(&x, &b->entries[i], &content, &held[i], &bound[i]);
        if (r == 0)
            r = pace_check(&x.pace, rq, 16 * b->entries[i].text.n);
    }
    bound_batch entries = {b->type, content.conditional != 0, (unsigned)n, bound};
    limit_statement(&x, LIMITED_WRITE);
    if (r == 0)
        r = batch_run(&x, &entries, ret);
    if (r == ERR_TIMEOUT)
        r = report_timeout(&x, entries.conditional);
    if (x.slow_function)
        script_warn_slow(&x);
    ret->n_warnings = x.n_warnings;
    ret->warnings = x.warnings;
    if (r == 0 && ret->n_columns)
        ret->columns = result_columns_copy(ret->columns, ret->n_columns, rq->arena);
    if (r == 0 && rq->work)
        rq->work->rows_returned = ret->n_rows;
    shape_note_batch(rq, b->type, held, n);
    for (size_t i = 0; i < n; i++)
        if (held[i] != b->entries[i].prepared)
            statement_unref(held[i]);
    return r;
}
