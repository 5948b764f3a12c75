/* CREATE, ALTER and DROP ROLE, GRANT and REVOKE of roles, LIST ROLES. Their permissions
 * are declared in access_statements.c. */
#include <stdlib.h>

#include "cql/auth/access.h"
#include "cql/auth/users.h"

static int missing(exec *x, const char *role)
{
    return err_set(x->rq.err, ERR_INVALID, "%s doesn't exist", role);
}

static bytes boolean(bool b)
{
    return b ? BYTES_LIT("\1") : BYTES_LIT("\0");
}

static bytes set_of(exec *x, const bytes *items, size_t n)
{
    arena *a = x->rq.arena;
    return elements_build(a, type_set(a, type_native(TYPE_TEXT), false), items, n);
}

/* ---- creating and altering ---- */

static bool names_datacenters(const ast_role *ast)
{
    return ast->access_all || ast->access.n;
}

static bool names_cidrs(const ast_role *ast)
{
    return ast->all_cidrs || ast->cidrs.n;
}

static int check_datacenters(exec *x, const ast_role *ast)
{
    if (ast->access_all && ast->access.n)
        return err_set(x->rq.err, ERR_SYNTAX,
                       "ACCESS TO ALL DATACENTERS cannot be combined with a list of data centers");
    ring *r = coordinator_ring(x->q->c, x->rq.env);
    int e = 0;
    for (uint32_t i = 0; i < ast->access.n && e == 0; i++) {
        bytes name = ast->access.at[i]->value;
        bool found = false;
        for (unsigned d = 0; d < r->n_dcs; d++)
            found |= bytes_eq_str(name, r->dcs[d].name);
        if (!found)
            e = err_set(x->rq.err, ERR_INVALID,
                        "Invalid value(s) for DATACENTERS '[%.*s]',All values must be valid "
                        "datacenters",
                        (int)name.n, name.p);
    }
    if (ast->access.n && e == 0 && !x->q->auth->params.datacenters)
        exec_warn(x,
                  "Roles can access every data center because no network_authorizer is configured");
    ring_unref(r);
    return e;
}

static int check_hash(exec *x, bytes hash)
{
    const unsigned cost = password_hash_cost(hash), max = x->q->auth->params.max_bcrypt_cost;
    if (!cost)
        return err_set(x->rq.err, ERR_INVALID,
                       "Invalid hashed password value. Please use bcrypt ($2a$...).");
    const bool is_bcrypt = hash.p[1] == '2';
    if (cost > max)
        return err_set(
            x->rq.err, ERR_INVALID,
            is_bcrypt ? "Invalid hashed password value. Its bcrypt cost of %u is above the limit "
                        "of %u (auth_max_bcrypt_cost)."
                      : "Invalid hashed password value. Its SHA-512 rounds take as long as a "
                        "bcrypt cost of %u, which is above the limit of %u (auth_max_bcrypt_cost).",
            cost, max);
    return 0;
}

static int co_fn check_options(exec *x, const ast_role *ast)
{
    if (auth_is_restoring(x))
        return 0;
    if (ast->options)
        return err_set(x->rq.err, ERR_INVALID,
                       "org.apache.cassandra.auth.CassandraRoleManager doesn't support OPTIONS");
    int r = ast->hashed ? check_hash(x, ast->password) : 0;
    if (r == 0 && names_cidrs(ast))
        r = cidr_check_options(x, ast);
    return r < 0 ? r : check_datacenters(x, ast);
}

/* The value of salted_hash, and the role as it is stored after the wait for bcrypt: other
 * statements may create or drop it meanwhile. No hash is made unless its existence is as expected.
 */
static int co_fn prepare_write(exec *x, const ast_role *ast, bool expected, bytes *ret_hash,
                               credentials *ret_old)
{
    password_hash made;
    *ret_hash = ast->password.p ? ast->password : BYTES_UNSET;
    if (ast->hashed && !ast->password.n)
        *ret_hash = BYTES_NULL;
    int r = credentials_read(x->q, &x->rq, ast->name, ret_old);
    if (r < 0 || ret_old->exists != expected || !ast->password.p || ast->hashed)
        return r;
    r = auth_make_hash(x->q->auth, &x->rq, ast->password, PASSWORD_ANYWHERE, &made);
    if (r < 0)
        return r;
    *ret_hash = arena_copy(x->rq.arena, bytes_str(made.text));
    return credentials_read(x->q, &x->rq, ast->name, ret_old);
}

/* The empty set means all data centers. */
static int co_fn write_datacenters(exec *x, const ast_role *ast, const char *name)
{
    const bytes values[] = {auth_set_of(&ast->access, x->rq.arena),
                            role_network_key(name, x->rq.arena)};
    return auth_query(x->q, &x->rq,
                      "UPDATE system_auth.network_permissions SET dcs = ? WHERE role = ?",
                      VALUES(values), NULL);
}

/* The role's row is written last, so that it cannot log in without its limits. It has to be an
 * INSERT, which sets credentials.created. */
static int co_fn insert_role(exec *x, const ast_role *ast, const char *name, bytes hash)
{
    const bytes values[] = {ast->name, boolean(ast->superuser), boolean(ast->login || ast->user),
                            hash};
    int r = names_datacenters(ast) || x->q->auth->params.datacenters
                ? write_datacenters(x, ast, name)
                : 0;
    if (r == 0 && (names_cidrs(ast) || x->q->auth->params.cidr))
        r = cidr_write_rule(x, ast);
    if (r == 0)
        r = auth_query(x->q, &x->rq,
                       "INSERT INTO system_auth.roles (role, is_superuser, can_login, salted_hash) "
                       "VALUES (?, ?, ?, ?)",
                       VALUES(values), NULL);
    x->q->auth->has_written_roles = true;
    if (r < 0)
        return r;
    default_role_follow(x->q, &x->rq, name);
    return grant_to_maker(x->q, &x->rq, &(resource){.root = ON_ROLES, .name = name});
}

static int co_fn create_role(exec *x, const ast_role *ast)
{
    const char *name = arena_str(x->rq.arena, ast->name);
    credentials old;
    bytes hash;
    if (ast->superuser && !user_is_superuser(&x->rq))
        return err_set(x->rq.err, ERR_UNAUTHORIZED,
                       "Only superusers can create a role with superuser status");
    /* The longest key that the name is part of. */
    int r = role_check_name(&x->rq, role_network_key(name, x->rq.arena));
    if (r == 0)
        r = check_options(x, ast);
    if (r == 0)
        r = prepare_write(x, ast, false, &hash, &old);
    if (r < 0 || (old.exists && ast->if_not_exists))
        return r;
    if (old.exists)
        return err_set(x->rq.err, ERR_INVALID, "%s already exists", name);
    return insert_role(x, ast, name, hash);
}

static bool is_own_name(const exec *x, const char *name)
{
    return x->rq.user && strcmp(user_name(x->rq.user), name) == 0;
}

/* Every role may set its own password. */
static int check_alteration(exec *x, const ast_role *ast, const char *name)
{
    const request *rq = &x->rq;
    if (auth_is_restoring(x))
        return 0;
    if (ast->has_superuser && user_has_role(rq, name))
        return err_set(rq->err, ERR_UNAUTHORIZED,
                       "You aren't allowed to alter your own superuser status or that of a role "
                       "granted to you");
    if (user_is_superuser(rq))
        return 0;
    if (ast->has_superuser)
        return err_set(rq->err, ERR_UNAUTHORIZED,
                       "Only superusers are allowed to alter superuser status");
    if (names_datacenters(ast))
        return err_set(rq->err, ERR_UNAUTHORIZED,
                       "Only superusers are allowed to alter access to datacenters.");
    if (names_cidrs(ast))
        return err_set(rq->err, ERR_UNAUTHORIZED,
                       "Only superusers are allowed to alter access from CIDR groups.");
    if (is_own_name(x, name) && (ast->has_login || ast->options))
        return err_set(rq->err, ERR_UNAUTHORIZED, "You aren't allowed to alter %s",
                       ast->has_login ? "LOGIN" : "OPTIONS");
    return 0;
}

/* It has to be an UPDATE, which leaves credentials.created alone. */
static int co_fn update_role(exec *x, const ast_role *ast, const char *name, bytes hash)
{
    const bytes values[] = {ast->has_superuser ? boolean(ast->superuser) : BYTES_UNSET,
                            ast->has_login ? boolean(ast->login) : BYTES_UNSET, hash, ast->name};
    int r = names_datacenters(ast) ? write_datacenters(x, ast, name) : 0;
    if (r == 0 && names_cidrs(ast))
        r = cidr_write_rule(x, ast);
    if (r == 0)
        r = auth_query(x->q, &x->rq,
                       "UPDATE system_auth.roles SET is_superuser = ?, can_login = ?, "
                       "salted_hash = ? WHERE role = ?",
                       VALUES(values), NULL);
    x->q->auth->changes++;
    x->q->auth->has_written_roles = true;
    if (r < 0)
        return r;
    if (ast->password.p || (ast->has_login && !ast->login))
        users_note_altered(x->q->auth, name);
    default_role_follow(x->q, &x->rq, name);
    return 0;
}

static int co_fn alter_role(exec *x, const ast_role *ast)
{
    const char *name = arena_str(x->rq.arena, ast->name);
    credentials old;
    bytes hash;
    int r = check_alteration(x, ast, name);
    if (r == 0 && !ast->has_superuser && !ast->has_login && !ast->password.p && !ast->options &&
        !names_datacenters(ast) && !names_cidrs(ast))
        return err_set(x->rq.err, ERR_INVALID, "ALTER [ROLE|USER] can't be empty");
    if (r == 0)
        r = check_options(x, ast);
    if (r == 0)
        r = prepare_write(x, ast, true, &hash, &old);
    if (r < 0 || (!old.exists && ast->if_exists))
        return r;
    if (!old.exists)
        return err_set(x->rq.err, ERR_INVALID, "Role %s doesn't exist", name);
    if (is_own_name(x, name) && old.created != user_created(x->rq.user))
        return user_refuse_dropped(&x->rq);
    /* The password would still work after the external service has removed the person. */
    if (is_own_name(x, name) && ast->password.p && x->q->auth->params.external &&
        !credentials_have_password(&old))
        return err_set(x->rq.err, ERR_UNAUTHORIZED,
                       "Role %s logs in without a stored password, and cannot give itself one",
                       name);
    return update_role(x, ast, name, hash);
}

/* ---- roles of roles ---- */

static int co_fn link_roles(exec *x, const char *role_name, const char *member, bool holds)
{
    const bytes pair[] = {bytes_str(role_name), bytes_str(member)};
    const bytes set[] = {set_of(x, pair, 1), pair[1]};
    int r =
        auth_query(x->q, &x->rq,
                   holds ? "UPDATE system_auth.roles SET member_of = member_of + ? WHERE role = ?"
                         : "UPDATE system_auth.roles SET member_of = member_of - ? WHERE role = ?",
                   VALUES(set), NULL);
    if (r == 0)
        r = auth_query(x->q, &x->rq,
                       holds ? "INSERT INTO system_auth.role_members (role, member) VALUES (?, ?)"
                             : "DELETE FROM system_auth.role_members WHERE role = ? AND member = ?",
                       VALUES(pair), NULL);
    x->q->auth->changes++;
    if (r == 0)
        default_role_follow(x->q, &x->rq, member);
    return r;
}

static int is_member(exec *x, const char *who, const char *of, const char *is)
{
    return err_set(x->rq.err, ERR_INVALID, "%s is %sa member of %s", who, is, of);
}

static int co_fn change_membership(exec *x, const ast_grant_role *ast, bool grants_it)
{
    const char *name = arena_str(x->rq.arena, ast->role);
    const char *to = arena_str(x->rq.arena, ast->grantee);
    roles of_role, of_grantee;
    if (auth_is_restoring(x) && !grants_it)
        return link_roles(x, name, to, false);
    int r = roles_read_of(x->q, &x->rq, name, true, &of_role);
    if (r == 0)
        r = roles_read_of(x->q, &x->rq, to, grants_it, &of_grantee);
    if (r < 0)
        return r;
    if (!of_role.n || !of_grantee.n)
        return missing(x, of_role.n ? to : name);
    if (auth_is_restoring(x))
        return link_roles(x, name, to, true);
    if (grants_it && roles_have(&of_grantee, name))
        return is_member(x, to, name, "");
    if (grants_it && roles_have(&of_role, to))
        return is_member(x, name, to, "");
    if (!grants_it && (!roles_have(&of_grantee, name) || strcmp(name, to) == 0))
        return is_member(x, to, name, "not ");
    return link_roles(x, name, to, grants_it);
}

/* ---- dropping ---- */

/* The role itself goes last: one that is made again with its name must find nothing of it. */
static int co_fn remove_role(exec *x, const role *old)
{
    const bytes key = bytes_str(old->name);
    cql_result members;
    int r = grants_drop_role(x->q, &x->rq, old->name);
    if (r == 0)
        r = grants_drop_resource(x->q, &x->rq, &(resource){.root = ON_ROLES, .name = old->name});
    if (r == 0)
        r = auth_query(x->q, &x->rq, "SELECT member FROM system_auth.role_members WHERE role = ?",
                       VALUE(key), &members);
    for (size_t i = 0; r == 0 && i < members.n_rows; i++)
        r = link_roles(x, old->name, arena_str(x->rq.arena, members.values[i]), false);
    for (unsigned i = 0; r == 0 && i < old->n_of; i++)
        r = link_roles(x, old->of[i], old->name, false);
    if (r == 0)
        r = auth_query(x->q, &x->rq, "DELETE FROM system_auth.roles WHERE role = ?", VALUE(key),
                       NULL);
    x->q->auth->changes++;
    x->q->auth->has_written_roles = true;
    if (r < 0)
        return r;
    users_note_dropped(x->q->auth, x->rq.env, old->name);
    default_role_follow(x->q, &x->rq, old->name);
    return 0;
}

/* After the role, which must not outlive its limits. CREATE ROLE overwrites what is left. */
static int co_fn remove_datacenters(exec *x, const char *name)
{
    const bytes key = role_network_key(name, x->rq.arena);
    datacenters stored;
    int r = role_read_datacenters(x->q, &x->rq, name, &stored);
    if (r < 0 || !stored.at)
        return r;
    return auth_query(x->q, &x->rq, "DELETE FROM system_auth.network_permissions WHERE role = ?",
                      VALUE(key), NULL);
}

static int co_fn drop_role(exec *x, const ast_drop *ast)
{
    const char *name = arena_str(x->rq.arena, ast->name.name);
    roles held;
    int r = roles_read_of(x->q, &x->rq, name, true, &held);
    if (r < 0 || (!held.n && ast->if_exists))
        return r;
    if (!held.n)
        return missing(x, name);
    if (roles_have_superuser(&held) && !user_is_superuser(&x->rq) && !auth_is_restoring(x))
        return err_set(x->rq.err, ERR_UNAUTHORIZED,
                       "Only superusers can drop a role with superuser status");
    if (is_own_name(x, name))
        return err_set(x->rq.err, ERR_INVALID, "Cannot DROP primary role for current login");
    r = identities_drop_role(x, name);
    if (r == 0)
        r = levels_drop_role(x->q, &x->rq, name);
    if (r == 0)
        r = remove_role(x, &held.at[0]);
    if (r == 0)
        r = cidr_drop_rule(x, name);
    return r < 0 ? r : remove_datacenters(x, name);
}

/* ---- listing ---- */

static int by_name(const void *a, const void *b)
{
    return strcmp(((const role *)a)->name, ((const role *)b)->name);
}

/* By its own flag, or through a role that it holds. */
static int co_fn is_superuser(exec *x, const role *of, bool *ret)
{
    roles held = {0};
    int r = of->superuser || !of->n_of ? 0 : roles_read_of(x->q, &x->rq, of->name, true, &held);
    *ret = of->superuser || roles_have_superuser(&held);
    return r;
}

static int co_fn datacenters_text(exec *x, const role *of, bool superuser, bytes *ret)
{
    datacenters allowed = {0};
    const bool limits = x->q->auth->params.datacenters;
    int r = limits && of->login && !superuser
                ? role_read_datacenters(x->q, &x->rq, of->name, &allowed)
                : 0;
    const char *text = allowed.n ? allowed.at[0] : limits && !of->login ? "n/a" : "ALL";
    for (unsigned i = 1; i < allowed.n; i++)
        text = arena_printf(x->rq.arena, "%s, %s", text, allowed.at[i]);
    *ret = bytes_str(text);
    return r;
}

/* As in Cassandra, LIST USERS shows an inherited superuser status, and LIST ROLES does not. */
static int co_fn show_roles(exec *x, const ast_grant_role *ast, const roles *all, cql_result *ret)
{
    arena *a = x->rq.arena;
    const type *text = type_native(TYPE_TEXT), *yes_no = type_native(TYPE_BOOLEAN);
    const type *options = type_map(a, text, text, false);
    const column_spec columns[] = {{"system_auth", "roles", "role", text},
                                   {"system_auth", "roles", "super", yes_no},
                                   {"system_auth", "roles", "login", yes_no},
                                   {"system_auth", "roles", "options", options},
                                   {"system_auth", "roles", "datacenters", text}};
    const column_spec users[] = {{"system_auth", "users", "name", text}, columns[1], columns[4]};
    unsigned width = ast->users ? ARRAY_LEN(users) : ARRAY_LEN(columns);
    auth_answer(x, width, ast->users ? users : columns, ret);
    bytes *values = arena_array(a, bytes, (size_t)width * all->n), *v = values;
    for (unsigned i = 0; i < all->n; i++) {
        const role *r = &all->at[i];
        if (ast->users && !r->login)
            continue;
        bool superuser;
        int e = is_superuser(x, r, &superuser);
        *v++ = bytes_str(r->name);
        *v++ = boolean(ast->users ? superuser : r->superuser);
        if (!ast->users) {
            *v++ = boolean(r->login);
            *v++ = elements_build(a, options, NULL, 0);
        }
        if (e < 0 || (e = datacenters_text(x, r, superuser, v++)) < 0)
            return e;
    }
    ret->values = values;
    ret->n_rows = (size_t)(v - values) / width;
    return 0;
}

static int co_fn list_roles(exec *x, const ast_grant_role *ast, cql_result *ret)
{
    const char *of = ast->grantee.p ? arena_str(x->rq.arena, ast->grantee) : NULL;
    bool sees_all = access_has(x->q, &x->rq, MAY_DESCRIBE, &(resource){.root = ON_ROLES});
    roles all = {0};
    if (of && !sees_all && !user_has_role(&x->rq, of))
        return err_set(x->rq.err, ERR_UNAUTHORIZED,
                       "You are not authorized to view roles granted to %s ", of);
    const char *own = user_name(x->rq.user);
    int r = 0;
    if (!of && sees_all)
        r = roles_read_all(x->q, &x->rq, &all);
    else if (of || user_has_role(&x->rq, own)) /* a dropped role holds none */
        r = roles_read_of(x->q, &x->rq, of ? of : own, !ast->no_recursive, &all);
    if (r < 0)
        return r;
    if (of && !all.n)
        return err_set(x->rq.err, ERR_INVALID, "<role %s> doesn't exist", of);
    if (all.n)
        qsort(all.at, all.n, sizeof *all.at, by_name);
    return show_roles(x, ast, &all, ret);
}

/* Also the roles that inherit the status, and those that cannot log in. */
static int co_fn list_superusers(exec *x, cql_result *ret)
{
    const column_spec column = {"system_auth", "roles", "role", type_native(TYPE_TEXT)};
    roles all = {0};
    int r = roles_read_all(x->q, &x->rq, &all);
    if (r < 0)
        return r;
    if (all.n)
        qsort(all.at, all.n, sizeof *all.at, by_name);
    bytes *names = arena_array(x->rq.arena, bytes, all.n);
    size_t n = 0;
    for (unsigned i = 0; i < all.n; i++) {
        bool superuser;
        if ((r = is_superuser(x, &all.at[i], &superuser)) < 0)
            return r;
        if (superuser)
            names[n++] = bytes_str(all.at[i].name);
    }
    auth_answer(x, 1, &column, ret);
    ret->values = names;
    ret->n_rows = n;
    return 0;
}

static int check_names(const request *rq, const ast_statement *ast)
{
    switch (ast->kind) {
    case AST_CREATE_ROLE:
        return role_check_name(rq, ast->create_role->name);
    case AST_ALTER_ROLE:
        return role_check_name(rq, ast->alter_role->name);
    case AST_DROP_ROLE:
        return role_check_name(rq, ast->drop_role->name.name);
    case AST_LIST_ROLES:
        return ast->list_roles->grantee.p ? role_check_name(rq, ast->list_roles->grantee) : 0;
    case AST_LIST_SUPERUSERS:
        return 0;
    default: {
        int r = role_check_name(rq, ast->grant_role->role);
        return r < 0 ? r : role_check_name(rq, ast->grant_role->grantee);
    }
    }
}

int co_fn execute_role_statement(exec *x, cql_result *ret)
{
    const ast_statement *ast = x->s->ast;
    int r = check_names(&x->rq, ast);
    if (r < 0)
        return r;
    switch (ast->kind) {
    case AST_CREATE_ROLE:
        return create_role(x, ast->create_role);
    case AST_ALTER_ROLE:
        return alter_role(x, ast->alter_role);
    case AST_DROP_ROLE:
        return drop_role(x, ast->drop_role);
    case AST_LIST_ROLES:
        return list_roles(x, ast->list_roles, ret);
    case AST_LIST_SUPERUSERS:
        return list_superusers(x, ret);
    default:
        return change_membership(x, ast->grant_role, ast->kind == AST_GRANT_ROLE);
    }
}

bool cql_has_written_roles(const cql *q)
{
    return q->auth->has_written_roles;
}
