#include "cql/planned.h"

#include "cql/auth/access_statements.h"
#include "cql/auth/auth.h"
#include "cql/prepare.h"
#include "cql/statement/guards.h"

static exec exec_of(cql *q, const request *rq, const statement *s)
{
    static const query no_values = {.timestamp_us = NO_TIMESTAMP};
    int64_t now_us = env_now_us(rq->env);
    return (exec){.q = q,
                  .rq = *rq,
                  .query = &no_values,
                  .s = s,
                  .now_us = now_us,
                  .now_s = (int32_t)(now_us / 1000000),
                  .timestamp_us = NO_TIMESTAMP};
}

/* ---- checks ---- */

static bool lies_in_created(const map *created, const resource *on, arena *a)
{
    resource_chain chain = resource_chain_of(on, a);
    for (unsigned i = 0; i < chain.n; i++)
        if (map_get(created, chain.names[i]))
            return true;
    return false;
}

/* The permissions and the guardrails. */
static int co_fn check(exec *x, const planned_statement *p, const map *created)
{
    needs all;
    int r = access_declare_statement(x, x->s, &all);
    for (unsigned i = 0; i < all.n && r == 0; i++) {
        const need *n = &all.at[i];
        bool is_given =
            n->kind == NEED_PERMISSION && ((p->is_part_of_table && n->permission == MAY_ALTER) ||
                                           lies_in_created(created, &n->on, x->rq.arena));
        r = is_given ? 0 : access_check(x->q, &x->rq, n, 1);
    }
    x->superuser = r == 0 && user_is_superuser(&x->rq);
    return r < 0 ? r : guard_statement(x, x->s);
}

/* ---- rehearsing ---- */

static void add_created(rehearsal *so_far, resource on)
{
    map_put(&so_far->created, resource_chain_of(&on, so_far->arena).names[0], so_far);
}

/* As auth_follow. No later statement needs a permission on a new table. */
static void follow_creation(rehearsal *so_far, const cql_result *done)
{
    if (!done->change || strcmp(done->change, "CREATED") != 0)
        return;
    if (strcmp(done->target, "KEYSPACE") == 0) {
        add_created(so_far, (resource){ON_DATA, done->change_keyspace});
        add_created(so_far, (resource){ON_FUNCTIONS, done->change_keyspace});
    } else if (strcmp(done->target, "FUNCTION") == 0) {
        add_created(so_far, (resource){ON_FUNCTIONS, done->change_keyspace, done->change_name});
    }
}

/* The rows point into the statement and into the schema. */
static int copy_rows(const mutations *rows, arena *a, mutations *ret, err_info *err)
{
    int r = 0;
    for (unsigned i = 0; i < rows->n && r == 0; i++) {
        buf encoded = {0};
        mutation_encode(&rows->p[i], &encoded);
        r = mutation_decode(buf_finish(&encoded, a), a, mutations_add(ret, a), err);
    }
    return r;
}

static int co_fn rehearse(exec *x, const planned_statement *p, rehearsal *so_far, cql_result *ret)
{
    static const table_history no_history;
    so_far->timestamp_us += 2; /* a change may delete rows just before its time */
    const schema_moment now = {so_far->schema,
                               so_far->timestamp_us,
                               x->now_us,
                               x->now_s,
                               {.all = true, .majority = true, .history = &no_history}};
    mutations rows = so_far->change = (mutations){0};
    int r = check(x, p, &so_far->created);
    if (r < 0)
        return r;
    if ((r = ddl_rehearse(x, &p->additions, &now, &rows, ret)) < 0)
        return r == ERR_INVALID && p->is_derived ? 1 : r;
    follow_creation(so_far, ret);
    return copy_rows(&rows, so_far->arena, &so_far->change, x->rq.err);
}

/* The analysis of a schema change does not depend on the schema, so that can be exchanged. */
int co_fn cql_rehearse(cql *q, request *rq, const planned_statement *p, rehearsal *so_far,
                       cql_result *ret)
{
    statement *s;
    int r = statement_new(q, rq, "", bytes_str(p->text), &s);
    if (r < 0)
        return r;
    must(ast_statement_is_ddl(s->ast));
    schema_unref(s->schema);
    s->schema = schema_ref(so_far->schema);
    exec x = exec_of(q, rq, s);
    *ret = (cql_result){.kind = RESULT_VOID};
    r = rehearse(&x, p, so_far, ret);
    ret->n_warnings = x.n_warnings;
    ret->warnings = x.warnings;
    statement_unref(s);
    return r;
}

/* ---- running ---- */

static int co_fn run(exec *x, const planned_statement *p, cql_result *ret)
{
    int r = check(x, p, &(map){0});
    if (r < 0)
        return r;
    if (ast_statement_is_ddl(x->s->ast))
        return ddl_execute(x, &p->additions, ret);
    return x->s->info.is_batchable ? auth_query(x->q, &x->rq, p->text, NO_VALUES, ret)
                                   : execute_auth(x, ret);
}

int co_fn cql_run_planned(cql *q, request *rq, const planned_statement *p, cql_result *ret)
{
    statement *s;
    int r = statement_new(q, rq, "", bytes_str(p->text), &s);
    if (r < 0)
        return r;
    exec x = exec_of(q, rq, s);
    *ret = (cql_result){.kind = RESULT_VOID};
    r = run(&x, p, ret);
    ret->n_warnings = x.n_warnings;
    ret->warnings = x.warnings;
    statement_unref(s);
    return r;
}
