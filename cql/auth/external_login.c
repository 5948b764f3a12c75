/* Logins of names without a stored password. An external service proves an identity, and
 * system_auth.identity_to_role says which role that is. */
#include "base/unicode.h"
#include "cql/auth/auth.h"
#include "cql/auth/directory_names.h"

static const char *name_text(const request *rq, bytes text)
{
    return login_name_text(text, rq->arena);
}

static int refuse(external_role *ret, const char *reason)
{
    *ret = (external_role){.refusal = reason};
    return 0;
}

/* Moves a service's refusal from rq->err to the result. Its other errors stay. */
static int note_refusal(request *rq, int r, external_role *ret)
{
    ret->is_undecided = r == ERR_UNAVAILABLE;
    if (r != ERR_BAD_CREDENTIALS)
        return r;
    const char *reason = arena_strdup(rq->arena, rq->err->text);
    *rq->err = (err_info){0};
    return refuse(ret, reason);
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
        return refuse(ret,
                      arena_printf(rq->arena, "'%s' is bound to %s, which has a stored password",
                                   name_text(rq, identity), name_text(rq, bytes_str(bound))));
    *ret = (external_role){.name = bytes_str(bound), .stored = stored};
    return 0;
}

/* ---- tokens ---- */

static int co_fn find_by_token(cql *q, request *rq, bytes name, bytes identity, external_role *ret)
{
    const char *bound;
    if (identity_read_role(q, rq, identity, &bound) < 0)
        return login_cannot_authenticate(rq);
    if (bound && bytes_eq_str(name, bound))
        return admit_identity(q, rq, identity, bound, ret);
    return refuse(ret,
                  arena_printf(rq->arena, "The token's identity '%s' is not bound to this role",
                               name_text(rq, identity)));
}

/* ---- the directory ---- */

static bytes directory_name_of(identity_binding b)
{
    return bytes_from(b.identity, strlen(DIRECTORY_PREFIX));
}

/* The directory is asked for the name as it is stored, not as it was typed. If a directory tells
 * ANN from ann, ANN's password therefore does not give the role of ann. */
static int co_fn ask_directory(cql *q, request *rq, identity_binding b, bytes password,
                               external_role *ret)
{
    const external_logins *services = q->auth->params.external;
    const int r = services->check_password(services->arg, rq, directory_name_of(b), password);
    return r < 0 ? note_refusal(rq, r, ret) : admit_identity(q, rq, b.identity, b.role, ret);
}

/* Finds the role of a name that is stored in another letter case. The login gets no more than one
 * with the stored spelling, which never reaches the directory if a role of that name has a
 * password. */
static int co_fn find_by_spelling(cql *q, request *rq, const login_attempt *attempt, bytes identity,
                                  external_role *ret)
{
    identity_bindings found;
    credentials namesake;
    if (directory_name_spellings(q, rq, identity, &found) < 0)
        return login_cannot_authenticate(rq);
    if (!found.n)
        return refuse(
            ret, arena_printf(rq->arena,
                              "The name has no stored password, and the identity '" DIRECTORY_PREFIX
                              "%s' is not bound to a role",
                              name_text(rq, attempt->name)));
    for (unsigned i = 1; i < found.n; i++)
        if (strcmp(found.at[i].role, found.at[0].role) != 0)
            return refuse(
                ret, arena_printf(
                         rq->arena,
                         "'%s' and '%s' are bound to different roles; drop one of these identities",
                         name_text(rq, found.at[0].identity), name_text(rq, found.at[i].identity)));
    const bytes name = directory_name_of(found.at[0]);
    if (credentials_read(q, rq, name, &namesake) < 0)
        return login_cannot_authenticate(rq);
    if (credentials_have_password(&namesake))
        return refuse(ret,
                      arena_printf(rq->arena, "The name stands for %s, which has a stored password",
                                   name_text(rq, name)));
    return ask_directory(q, rq, found.at[0], attempt->password, ret);
}

/* Only a name that is bound to a role is checked against the directory. Other roles have no
 * password either, such as the roles of certificates, and a person of the same name must not get
 * them. */
static int co_fn find_by_directory(cql *q, request *rq, const login_attempt *attempt,
                                   external_role *ret)
{
    identity_binding b = {arena_join(rq->arena, BYTES_LIT(DIRECTORY_PREFIX), attempt->name)};
    if (unicode_is_valid(b.identity) && identity_read_role(q, rq, b.identity, &b.role) < 0)
        return login_cannot_authenticate(rq);
    return b.role ? ask_directory(q, rq, b, attempt->password, ret)
                  : find_by_spelling(q, rq, attempt, b.identity, ret);
}

/* Finds the role of a login through a token or the LDAP directory. A token never goes to the
 * directory, which would count it as a wrong password of the person's account. */
int co_fn external_find_role(cql *q, request *rq, const login_attempt *attempt, external_role *ret)
{
    const external_logins *services = q->auth->params.external;
    bytes identity;
    const int r = services->check_token
                      ? services->check_token(services->arg, rq, attempt->password, &identity)
                      : ERR_INVALID;
    if (r != ERR_INVALID)
        return r < 0 ? note_refusal(rq, r, ret)
                     : find_by_token(q, rq, attempt->name, identity, ret);
    *rq->err = (err_info){0};
    if (services->check_password)
        return find_by_directory(q, rq, attempt, ret);
    return refuse(ret, services->check_token
                           ? "The name has no stored password, and the given one is not a token"
                           : NULL);
}
