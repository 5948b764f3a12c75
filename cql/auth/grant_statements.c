/* GRANT and REVOKE of permissions, LIST PERMISSIONS. */
#include <stdlib.h>

#include "cql/auth/access_statements.h"
#include "cql/auth/auth.h"
#include "cql/terms/types.h"

/* Functions are named with the types of their arguments. */
static int function_of(exec *x, const ast_grant *g, const char *ks, resource *ret)
{
    compiler c = {.q = x->q, .schema = x->s->schema, .keyspace = ks, .rq = x->rq};
    const type **types = arena_array(x->rq.arena, const type *, g->arguments.n + 1);
    int r = 0;
    for (uint32_t i = 0; i < g->arguments.n && r == 0; i++)
        r = compile_type_in(&c, ks, g->arguments.at[i], &types[i]);
    const signature s = {arena_str(x->rq.arena, g->name.name), g->arguments.n, types};
    *ret = (resource){ON_FUNCTIONS, ks, r == 0 ? signature_text(&s, x->rq.arena) : ""};
    return r;
}

int grant_resource(exec *x, resource *ret)
{
    const ast_grant *g = x->s->ast->grant;
    arena *a = x->rq.arena;
    const char *ks = ast_keyspace_of(&g->name, x->s->keyspace, a);
    const char *name = g->name.name.p ? arena_str(a, g->name.name) : NULL;
    bool in_keyspace = g->resource == AST_RES_TABLE || g->resource == AST_RES_FUNCTION;
    const resource all[] = {
        [AST_RES_ALL_KEYSPACES] = {ON_DATA, NULL, NULL},
        [AST_RES_KEYSPACE] = {ON_DATA, ks, NULL},
        [AST_RES_ALL_TABLES] = {ON_DATA, ks, ALL_TABLES},
        [AST_RES_TABLE] = {ON_DATA, ks, name},
        [AST_RES_ALL_ROLES] = {ON_ROLES, NULL, NULL},
        [AST_RES_ROLE] = {ON_ROLES, NULL, name},
        [AST_RES_ALL_FUNCTIONS] = {ON_FUNCTIONS, NULL, NULL},
        [AST_RES_KEYSPACE_FUNCTIONS] = {ON_FUNCTIONS, ks, NULL},
        [AST_RES_FUNCTION] = {ON_FUNCTIONS, ks, name},
        [AST_RES_ALL_MBEANS] = {ON_MBEANS, NULL, NULL},
        [AST_RES_MBEAN] = {ON_MBEANS, NULL, name},
    };
    *ret = all[g->resource];
    if (g->resource == AST_RES_FUNCTION && *ks)
        return function_of(x, g, ks, ret);
    if (in_keyspace && !*ks)
        return err_set(x->rq.err, ERR_INVALID,
                       "No keyspace has been specified. USE a keyspace, or explicitly specify "
                       "keyspace.tablename");
    return 0;
}

static bool data_exists(exec *x, const resource *r)
{
    const schema *s = x->s->schema;
    bool one = r->name && strcmp(r->name, ALL_TABLES) != 0;
    return !r->keyspace || (one ? schema_table(s, r->keyspace, r->name) != NULL
                                : schema_keyspace(s, r->keyspace) != NULL);
}

static bool function_exists(exec *x, const resource *on)
{
    const keyspace *ks = on->keyspace ? schema_keyspace(x->s->schema, on->keyspace) : NULL;
    bool found = !on->keyspace || (ks && !on->name);
    for (unsigned i = 0; ks && i < ks->n_functions; i++)
        found |= strcmp(signature_text(&ks->functions[i]->as, x->rq.arena),
                        on->name ? on->name : "") == 0;
    for (unsigned i = 0; ks && i < ks->n_aggregates; i++)
        found |= strcmp(signature_text(&ks->aggregates[i]->as, x->rq.arena),
                        on->name ? on->name : "") == 0;
    return found;
}

static int co_fn check_exists(exec *x, const resource *on, const char *what)
{
    role found = {.name = ""};
    int r = on->root == ON_ROLES && on->name ? role_read(x->q, &x->rq, on->name, &found) : 0;
    bool exists = on->root == ON_DATA        ? data_exists(x, on)
                  : on->root == ON_FUNCTIONS ? function_exists(x, on)
                                             : found.name != NULL;
    return r < 0 || exists ? r
                           : err_set(x->rq.err, ERR_INVALID, "%s%s doesn't exist", what,
                                     resource_text(on, x->rq.arena));
}

static unsigned mask_of(const ast_grant *g)
{
    unsigned mask = 0;
    for (uint32_t i = 0; i < g->permissions.n; i++)
        mask |= permission_named(g->permissions.at[i].name);
    return g->all ? ~0u : mask;
}

static int check_supported(exec *x)
{
    if (x->q->auth->params.permissions || auth_is_restoring(x))
        return 0;
    return err_set(x->rq.err, ERR_INVALID,
                   "%s operation is not supported by AllowAllAuthorizer: set authorizer to "
                   "CassandraAuthorizer in cassandra.yaml",
                   ast_statement_name(x->s->ast));
}

/* ---- GRANT, REVOKE ---- */

int grant_permissions(exec *x, const resource *on, unsigned *ret)
{
    static const char *const kinds[] = {[ON_DATA] = "DataResource",
                                        [ON_FUNCTIONS] = "FunctionResource",
                                        [ON_MBEANS] = "JMXResource",
                                        [ON_ROLES] = "RoleResource"};
    *ret = mask_of(x->s->ast->grant) & resource_permissions(on);
    return *ret ? 0
                : err_set(x->rq.err, ERR_SYNTAX,
                          "Resource type %s does not support any of the requested permissions",
                          kinds[on->root]);
}

/* A role that could write to a system keyspace could make itself a superuser. */
static int check_grantable(exec *x, const resource *on, unsigned mask)
{
    if (!on->keyspace || !keyspace_is_system(on->keyspace) ||
        x->q->auth->params.open_system_keyspaces)
        return 0;
    const keyspace *ks = schema_keyspace(x->s->schema, on->keyspace);
    if (on->root != ON_DATA || (ks && ks->virtual_) || !(mask & ~(MAY_SELECT | MAY_ALTER)))
        return 0;
    return err_set(x->rq.err, ERR_UNAUTHORIZED,
                   "Granting permissions on system keyspaces is strictly limited, this operation "
                   "is not permitted");
}

static int co_fn check_role(exec *x, const char *name)
{
    role found;
    int r = role_read(x->q, &x->rq, name, &found);
    return r < 0 || found.name ? r : err_set(x->rq.err, ERR_INVALID, "Role %s doesn't exist", name);
}

static void tell_unchanged(exec *x, const grant *g, const resource *on, bool granted)
{
    arena *a = x->rq.arena;
    exec_warn(x, arena_printf(a, "Role '%s' was %s granted %s on %s", g->role,
                              granted ? "already" : "not", permission_names(g->mask, a),
                              resource_text(on, a)));
}

static int co_fn change_grant(exec *x, const ast_grant *ast, bool grants_it)
{
    resource on;
    int r = grant_resource(x, &on);
    if (r < 0)
        return r;
    if (on.root == ON_FUNCTIONS && on.keyspace && strcmp(on.keyspace, "system") == 0)
        return err_set(x->rq.err, ERR_INVALID,
                       "Altering permissions on builtin functions is not supported");
    grant g = {.role = arena_str(x->rq.arena, ast->role),
               .resource = resource_name(&on, x->rq.arena)};
    unsigned had = 0;
    r = grant_permissions(x, &on, &g.mask);
    for (permission p = MAY_UNMASK; p & MASK_PERMISSIONS && grants_it && ast->all; p <<= 1)
        g.mask &= access_has(x->q, &x->rq, p, &on) ? ~0u : ~p; /* see declare_grant */
    if (r == 0 && grants_it)
        r = check_grantable(x, &on, g.mask);
    if (r == 0)
        r = check_role(x, g.role);
    if (r == 0 && (grants_it || !auth_is_restoring(x)))
        r = check_exists(x, &on, "Resource ");
    if (r == 0)
        r = (grants_it ? grant_add : grant_take)(x->q, &x->rq, &g, &had);
    g.mask = grants_it ? had : g.mask & ~had;
    if (r == 0 && g.mask && !ast->all)
        tell_unchanged(x, &g, &on, grants_it);
    return r;
}

/* ---- LIST ---- */

typedef struct wanted {
    unsigned mask;
    resource_chain on; /* empty: all resources */
} wanted;

static wanted wanted_of(exec *x, const ast_grant *ast, const resource *on)
{
    wanted w = {.mask = mask_of(ast)};
    if (ast->resource != AST_RES_NONE)
        w.on = resource_chain_of(on, x->rq.arena);
    if (ast->no_recursive && w.on.n)
        w.on.n = 1;
    return w;
}

static bool is_wanted(const wanted *w, const grant *g)
{
    return (!w->on.n || resource_chain_has(&w->on, g->resource)) && g->mask & w->mask;
}

static int by_role(const void *a, const void *b)
{
    const grant *x = a, *y = b;
    int c = strcmp(x->role, y->role);
    return c ? c : strcmp(x->resource, y->resource);
}

static void show_grants(exec *x, const wanted *w, const grants *all, cql_result *ret)
{
    static const char *const names[] = {"role", "username", "resource", "permission"};
    column_spec columns[ARRAY_LEN(names)];
    arena *a = x->rq.arena;
    for (unsigned i = 0; i < ARRAY_LEN(names); i++)
        columns[i] = (column_spec){"system_auth", "permissions", names[i], type_native(TYPE_TEXT)};
    auth_answer(x, ARRAY_LEN(names), columns, ret);
    bytes *values = arena_array(a, bytes, (size_t)all->n * PERMISSION_COUNT * ARRAY_LEN(names));
    bytes *v = values;
    for (unsigned i = 0; i < all->n; i++) {
        const grant *g = &all->at[i];
        resource on;
        if (!is_wanted(w, g) || !resource_parse(g->resource, a, &on))
            continue;
        for (unsigned p = 0; p < PERMISSION_COUNT; p++) {
            if (!(g->mask & w->mask & 1u << p))
                continue;
            *v++ = bytes_str(g->role);
            *v++ = bytes_str(g->role);
            *v++ = bytes_str(resource_text(&on, a));
            *v++ = bytes_str(permission_name(1u << p));
        }
    }
    ret->values = values;
    ret->n_rows = (size_t)(v - values) / ARRAY_LEN(names);
}

static int co_fn grants_of(exec *x, const char *role_name, grants *ret)
{
    roles all;
    *ret = (grants){0};
    if (!role_name)
        return grants_read(x->q, &x->rq, NULL, ret);
    int r = roles_read_of(x->q, &x->rq, role_name, true, &all);
    for (unsigned i = 0; r == 0 && i < all.n; i++) {
        grants more;
        r = grants_read(x->q, &x->rq, all.at[i].name, &more);
        for (unsigned k = 0; r == 0 && k < more.n; k++) {
            ret->at = arena_grow(x->rq.arena, ret->at, ret->n, sizeof *ret->at);
            ret->at[ret->n++] = more.at[k];
        }
    }
    return r;
}

static int co_fn list_permissions(exec *x, const ast_grant *ast, cql_result *ret)
{
    const char *of = ast->role.p ? arena_str(x->rq.arena, ast->role) : NULL;
    resource on = {0};
    grants all;
    int r = ast->resource == AST_RES_NONE ? 0 : grant_resource(x, &on);
    if (r == 0 && ast->resource != AST_RES_NONE)
        r = check_exists(x, &on, "");
    if (r == 0 && of)
        r = check_exists(x, &(resource){.root = ON_ROLES, .name = of}, "");
    if (r == 0)
        r = grants_of(x, of, &all);
    if (r < 0)
        return r;
    const wanted w = wanted_of(x, ast, &on);
    if (all.n)
        qsort(all.at, all.n, sizeof *all.at, by_role);
    show_grants(x, &w, &all, ret);
    return 0;
}

int co_fn execute_grant_statement(exec *x, cql_result *ret)
{
    const ast_statement *ast = x->s->ast;
    int r = check_supported(x);
    if (r < 0)
        return r;
    return ast->kind == AST_LIST_PERMISSIONS ? list_permissions(x, ast->list_permissions, ret)
                                             : change_grant(x, ast->grant, ast->kind == AST_GRANT);
}
