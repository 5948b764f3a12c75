/* What follows authorization: grants that follow the schema, and the statements about access. */
#include "cql/auth/levels.h"

/* ---- what becomes of permissions when the schema changes ---- */

int co_fn auth_follow(cql *q, request *rq, bool made, const resource *on)
{
    const resource functions = {ON_FUNCTIONS, on->keyspace, NULL};
    if (!q->auth->params.permissions)
        return 0;
    if (!made)
        return grants_drop_resource(q, rq, on);
    int r = grant_to_maker(q, rq, on);
    return r < 0 || on->name ? r : grant_to_maker(q, rq, &functions);
}

/* ---- the statements about it ---- */

void auth_answer(exec *x, unsigned n, const column_spec *columns, cql_result *ret)
{
    ret->kind = RESULT_ROWS;
    ret->n_columns = n;
    ret->columns = memcpy(arena_array(x->rq.arena, column_spec, n), columns, n * sizeof *columns);
}

int co_fn execute_auth(exec *x, cql_result *ret)
{
    /* Without an authenticator, these statements warn instead of failing. */
    if (x->s->ast->kind == AST_SERVICE_LEVEL)
        return execute_level_statement(x);
    if (x->s->ast->kind == AST_LIST_SERVICE_LEVELS)
        return execute_level_list(x, ret);
    if (!x->rq.user && !auth_is_restoring(x))
        return err_set(x->rq.err, ERR_UNAUTHORIZED,
                       "You have to be logged in and not anonymous to perform this request");
    switch (x->s->ast->kind) {
    case AST_GRANT:
    case AST_REVOKE:
    case AST_LIST_PERMISSIONS:
        return execute_grant_statement(x, ret);
    case AST_ADD_IDENTITY:
    case AST_DROP_IDENTITY:
        return execute_identity_statement(x);
    default:
        return execute_role_statement(x, ret);
    }
}
