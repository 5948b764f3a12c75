#include "cql/auth/access.h"

#include "cql/auth/auth.h"

static int co_fn check_need(cql *q, request *rq, const need *n)
{
    const auth_params *p = &q->auth->params;
    if (n->kind == NEED_UNDECLARED)
        return err_set(rq->err, ERR_UNAUTHORIZED, "This operation declares no permissions");
    if (n->kind == NEED_NOTHING || !(p->login || p->permissions))
        return 0;
    if (!rq->user)
        return err_set(rq->err, ERR_UNAUTHORIZED, "You have not logged in");
    int r = auth_learn(q, rq);
    return r < 0 || n->kind == NEED_LOGIN ? r : user_check(q, rq, n->permission, &n->on);
}

int co_fn access_check(cql *q, request *rq, const need *all, unsigned n)
{
    int r = n ? 0 : check_need(q, rq, &(need){0});
    for (unsigned i = 0; i < n && r == 0 && rq->client; i++)
        r = check_need(q, rq, &all[i]);
    return r;
}
