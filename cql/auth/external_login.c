/* Logins of names without a stored password. An external service proves an identity, and
 * system_auth.identity_to_role says which role that is. */
#include "base/unicode.h"
#include "cql/auth/auth.h"

static const char *name_text(const request *rq, bytes text)
{
    return login_name_text(text, rq->arena);
}

/* Moves a service's refusal from rq->err to the result. Its other errors stay. */
static int note_refusal(request *rq, int r, external_role *ret)
{
    ret->is_undecided = r == ERR_UNAVAILABLE;
    if (r != ERR_BAD_CREDENTIALS)
        return r;
    *ret = (external_role){.refusal = arena_strdup(rq->arena, rq->err->text)};
    *rq->err = (err_info){0};
    return 0;
}

/* Admits an identity to the role that it is bound to. A role with a password is refused: the client
 * could change that password, and keep the role after the service has removed its identity. */
static int co_fn admit_identity(cql *q, request *rq, bytes identity, const char *bound,
                                external_role *ret)
{
    credentials stored;
    rq->identity = arena_str(rq->arena, identity);
    if (credentials_read(q, rq, bytes_str(bound), &stored) < 0)
        return login_cannot_authenticate(rq);
    if (credentials_have_password(&stored))
        *ret = (external_role){
            .refusal = arena_printf(rq->arena, "'%s' is bound to %s, which has a stored password",
                                    name_text(rq, identity), name_text(rq, bytes_str(bound)))};
    else
        *ret = (external_role){.name = bytes_str(bound), .stored = stored};
    return 0;
}

static int co_fn find_by_token(cql *q, request *rq, const login_attempt *attempt,
                               external_role *ret)
{
    const external_logins *services = q->auth->params.external;
    bytes identity;
    const char *bound;
    int r = services->check_token(services->arg, rq, attempt->password, &identity);
    if (r < 0)
        return note_refusal(rq, r, ret);
    if (identity_read_role(q, rq, identity, &bound) < 0)
        return login_cannot_authenticate(rq);
    if (bound && bytes_eq_str(attempt->name, bound))
        return admit_identity(q, rq, identity, bound, ret);
    *ret = (external_role){
        .refusal = arena_printf(rq->arena, "The token's identity '%s' is not bound to this role",
                                name_text(rq, identity))};
    return 0;
}

/* Finds the role of a login through the LDAP directory or a token. Only a name that is bound to a
 * role is checked against the directory. Other roles have no password either, such as the roles of
 * certificates, and a person of the same name must not get them. */
int co_fn external_find_role(cql *q, request *rq, const login_attempt *attempt, external_role *ret)
{
    const external_logins *services = q->auth->params.external;
    const bytes identity = arena_join(rq->arena, BYTES_LIT("ldap:"), attempt->name);
    const char *bound = NULL;
    if (services->check_password && unicode_is_valid(identity) &&
        identity_read_role(q, rq, identity, &bound) < 0)
        return login_cannot_authenticate(rq);
    if (bound) {
        int r = services->check_password(services->arg, rq, attempt->name, attempt->password);
        return r < 0 ? note_refusal(rq, r, ret) : admit_identity(q, rq, identity, bound, ret);
    }
    if (services->check_token)
        return find_by_token(q, rq, attempt, ret);
    *ret = (external_role){0};
    return 0;
}
