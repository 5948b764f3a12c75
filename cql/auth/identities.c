/* The identities of certificates, directory entries and tokens, and the roles that they log in as.
 */
#include <strings.h>

#include "base/text.h"
#include "cql/auth/access.h"
#include "cql/auth/auth.h"
#include "cql/auth/directory_names.h"

enum { IDENTITY_BYTES_MAX = 65535 }; /* of a partition key */

int co_fn identity_read_role(cql *q, const request *rq, bytes identity, const char **ret)
{
    cql_result found;
    *ret = NULL;
    if (!identity.n || identity.n > IDENTITY_BYTES_MAX)
        return 0;
    int r = auth_query(q, rq, "SELECT role FROM system_auth.identity_to_role WHERE identity = ?",
                       VALUE(identity), &found);
    if (r == 0 && found.n_rows && found.values[0].p)
        *ret = arena_str(rq->arena, found.values[0]);
    return r;
}

static int co_fn delete_identity(exec *x, bytes identity)
{
    return auth_query(x->q, &x->rq, "DELETE FROM system_auth.identity_to_role WHERE identity = ?",
                      VALUE(identity), NULL);
}

int co_fn identities_drop_role(exec *x, const char *name)
{
    cql_result all;
    int r = auth_query(x->q, &x->rq, "SELECT identity, role FROM system_auth.identity_to_role",
                       NO_VALUES, &all);
    for (size_t i = 0; r == 0 && i < all.n_rows; i++)
        if (bytes_eq_str(all.values[2 * i + 1], name))
            r = delete_identity(x, all.values[2 * i]);
    return r;
}

/* Only a superuser may change the identities of a superuser. */
static bool is_protected(const exec *x, const roles *held)
{
    return roles_have_superuser(held) && !user_is_superuser(&x->rq) && !auth_is_restoring(x);
}

/* Whether the identity looks meant for an external login, but has a form that no login can
 * match. */
static bool is_misspelled(const char *identity)
{
    static const char *const kinds[] = {"ldap:", "jwt:", "cn:"};
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        const size_t n = strlen(kinds[i]) - 1;
        if (!strncasecmp(identity, kinds[i], n) && (identity[n] == ':' || identity[n] == '='))
            return !text_starts_with(identity, kinds[i]) ||
                   (text_starts_with(identity, "jwt:") && !strchr(identity, '#'));
    }
    return false;
}

/* Warns if a role's stored password keeps the directory or a token from logging in. */
static void co_fn warn_of_password(exec *x, bytes role)
{
    request own = x->rq;
    credentials stored;
    own.err = &(err_info){0};
    if (credentials_read(x->q, &own, role, &stored) == 0 && credentials_have_password(&stored))
        exec_warn(x, arena_printf(x->rq.arena,
                                  "This identity cannot log in while role %s has a stored "
                                  "password, which stays valid. See external-logins.md for how to "
                                  "remove it",
                                  login_name_text(role, x->rq.arena)));
}

/* Warns if the identity cannot log in. It is not an error, because ADD IDENTITY accepts any
 * text. */
static void co_fn warn_if_unusable(exec *x, const ast_identity *ast)
{
    const char *identity = arena_str(x->rq.arena, ast->identity);
    if (is_misspelled(identity))
        exec_warn(x, "No login has this identity. The forms are ldap:NAME, jwt:ISSUER#SUBJECT and "
                     "cn:NAME, with the prefix in lower case");
    else if (text_starts_with(identity, "ldap:") || text_starts_with(identity, "jwt:"))
        warn_of_password(x, ast->role);
}

/* Runs ADD IDENTITY. `bound` has a role if the identity exists already. */
static int co_fn add_identity(exec *x, const ast_identity *ast, identity_binding bound)
{
    const char *name = arena_str(x->rq.arena, ast->role);
    roles held;
    int r = role_check_name(&x->rq, ast->role);
    if (r < 0 || (r = roles_read_of(x->q, &x->rq, name, true, &held)) < 0)
        return r;
    if (is_protected(x, &held))
        return err_set(x->rq.err, ERR_UNAUTHORIZED,
                       "Only superusers can bind identities to a role with superuser status");
    /* An identity logs in as the role, so it needs the same permission as a new password. */
    const need on_role = need_for_role(&x->rq, MAY_ALTER, name);
    if (held.n && (r = access_check(x->q, &x->rq, &on_role, 1)) < 0)
        return r;
    if (!held.n)
        return err_set(x->rq.err, ERR_INVALID, "Can not add identity for non-existent role '%s'",
                       name);
    if (bound.role)
        return ast->if_not_exists ? 0
                                  : err_set(x->rq.err, ERR_INVALID, "%.*s already exists",
                                            (int)bound.identity.n, bound.identity.p);
    const bytes values[] = {ast->identity, ast->role};
    if (!auth_is_restoring(x))
        warn_if_unusable(x, ast);
    return auth_query(x->q, &x->rq,
                      "INSERT INTO system_auth.identity_to_role (identity, role) VALUES (?, ?)",
                      VALUES(values), NULL);
}

/* Drops the identity in every spelling that its role has, because any of them would let the person
 * in. The resource is known only after the read, so the permission is checked here. */
static int co_fn drop_identity(exec *x, const ast_identity *ast, const char *bound,
                               identity_bindings spellings)
{
    const need on_role = need_for_role(&x->rq, MAY_DROP, bound);
    roles held;
    int r = access_check(x->q, &x->rq, &on_role, 1);
    if (r < 0 || (!bound && ast->if_exists))
        return r;
    if (!bound)
        return err_set(x->rq.err, ERR_INVALID, "identity '%.*s' doesn't exist",
                       (int)ast->identity.n, ast->identity.p);
    r = roles_read_of(x->q, &x->rq, bound, true, &held);
    if (r == 0 && is_protected(x, &held))
        return err_set(x->rq.err, ERR_UNAUTHORIZED,
                       "Only superusers can remove identity bindings from a role with superuser "
                       "status");
    for (const identity_binding *b = spellings.at; r == 0 && b < spellings.at + spellings.n; b++)
        if (strcmp(b->role, bound) == 0)
            r = delete_identity(x, b->identity);
        else
            exec_warn(x, arena_printf(x->rq.arena,
                                      "The name can still log in, because '%s' is bound to %s",
                                      login_name_text(b->identity, x->rq.arena),
                                      login_name_text(bytes_str(b->role), x->rq.arena)));
    return r;
}

/* A restore names each stored spelling by itself, so it matches no others. */
int co_fn execute_identity_statement(exec *x)
{
    const ast_identity *ast = x->s->ast->add_identity;
    identity_binding bound = {.identity = ast->identity};
    identity_bindings spellings = {0};
    int r = identity_read_role(x->q, &x->rq, ast->identity, &bound.role);
    if (r == 0 && !auth_is_restoring(x))
        r = directory_name_spellings(x->q, &x->rq, ast->identity, &spellings);
    if (r < 0)
        return r;
    if (!spellings.n)
        spellings = (identity_bindings){1, &bound};
    else if (!bound.role)
        bound = spellings.at[0];
    return ast->role.p ? add_identity(x, ast, bound) : drop_identity(x, ast, bound.role, spellings);
}
