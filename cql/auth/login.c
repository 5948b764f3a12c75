/* Who comes in. */
#include "cql/auth/auth.h"

/* The role that a ring begins with, as Cassandra's. */
#define FIRST_ROLE "cassandra"

int co_fn cql_login(cql *q, request *rq, bytes name, bytes password, user **ret)
{
    role who;
    const char *text = arena_str(rq->arena, name);
    int r = role_read(q, rq, text, &who);
    if (r == 0 && !who.name && strcmp(text, FIRST_ROLE) == 0 && (r = cql_first_role(q, rq)) == 0)
        r = role_read(q, rq, text, &who);
    if (r < 0)
        return r;
    if (!who.name || !who.hash || !password_matches(q->auth, rq, who.hash, password))
        return err_set(rq->err, ERR_BAD_CREDENTIALS,
                       "Provided username %s and/or password are incorrect", text);
    if (!who.login)
        return err_set(rq->err, ERR_BAD_CREDENTIALS, "%s is not permitted to log in", text);
    *ret = auth_user(q->auth, rq->env, who.name);
    request own = *rq; /* its first request finds what it may do */
    own.user = *ret;
    return auth_learn(q, &own);
}

/* A hash of 60 characters takes a moment, so it is made when there is no role at all. What others
 * have changed since is newer than this, whenever it arrives. */
int co_fn cql_first_role(cql *q, request *rq)
{
    cql_result any, done;
    int r = auth_query(q, rq, "SELECT role FROM system_auth.roles LIMIT 1", NO_VALUES, &any);
    if (r < 0 || any.n_rows)
        return r;
    const bytes hash = bytes_str(password_hash(rq, bytes_str(FIRST_ROLE)));
    r = auth_query(q, rq,
                   "INSERT INTO system_auth.roles (role, is_superuser, can_login, salted_hash) "
                   "VALUES ('" FIRST_ROLE "', true, true, ?) USING TIMESTAMP 0",
                   VALUE(hash), &done);
    if (r == 0)
        log_info(rq->env->log, "Created default superuser role '" FIRST_ROLE "'");
    return r;
}

int co_fn cql_default_password_is_valid(cql *q, request *rq, bool *ret)
{
    role first;
    int r = role_read(q, rq, FIRST_ROLE, &first);
    if (r == 0)
        *ret = first.name && first.login && first.hash &&
               password_matches(q->auth, rq, first.hash, bytes_str(FIRST_ROLE));
    return r;
}
