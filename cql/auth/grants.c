/* Permissions, as system_auth has them: by role, and an index by resource. */
#include "cql/auth/auth.h"
#include "cql/auth/login.h"

static bytes set_of(unsigned mask, arena *a)
{
    bytes names[PERMISSION_COUNT];
    unsigned n = 0;
    for (unsigned i = 0; i < PERMISSION_COUNT; i++)
        if (mask & 1u << i)
            names[n++] = bytes_str(permission_name(1u << i));
    return elements_build(a, type_set(a, type_native(TYPE_TEXT), false), names, n);
}

unsigned grant_mask_of(bytes set, arena *a)
{
    elements it;
    bytes name;
    unsigned mask = 0;
    if (set.p && elements_open(type_set(a, type_native(TYPE_TEXT), false), set, &it, NULL) == 0)
        while (elements_next(&it, &name))
            mask |= permission_named(name);
    return mask;
}

int co_fn grants_read(cql *q, const request *rq, const char *role, grants *ret)
{
    const bytes key = role ? bytes_str(role) : BYTES_NULL;
    const char *text = "SELECT role, resource, permissions FROM system_auth.role_permissions";
    cql_result all;
    if (role)
        text = arena_printf(rq->arena, "%s WHERE role = ?", text);
    int r = auth_query(q, rq, text, role ? VALUE(key) : NO_VALUES, &all);
    if (r < 0)
        return r;
    *ret = (grants){0, arena_array(rq->arena, grant, all.n_rows)};
    for (const bytes *row = all.values; ret->n < all.n_rows; row += all.n_columns)
        ret->at[ret->n++] = (grant){arena_str(rq->arena, row[0]), arena_str(rq->arena, row[1]),
                                    grant_mask_of(row[2], rq->arena)};
    return 0;
}

static int co_fn mask_before(cql *q, const request *rq, const grant *g, unsigned *ret)
{
    const bytes key[] = {bytes_str(g->role), bytes_str(g->resource)};
    cql_result found;
    int r = auth_query(q, rq,
                       "SELECT permissions FROM system_auth.role_permissions WHERE role = ? AND "
                       "resource = ?",
                       VALUES(key), &found);
    *ret = r == 0 && found.n_rows ? grant_mask_of(found.values[0], rq->arena) : 0;
    return r;
}

static int co_fn write_grant(cql *q, const request *rq, const grant *g, const char *text,
                             auth_values values)
{
    return g->follows_schema ? auth_write_anyway(q, rq, text, values)
                             : auth_query(q, rq, text, values, NULL);
}

int co_fn grant_add(cql *q, const request *rq, const grant *g, unsigned *ret_had)
{
    const bytes values[] = {set_of(g->mask, rq->arena), bytes_str(g->role), bytes_str(g->resource)};
    const bytes index[] = {values[2], values[1]};
    int r = mask_before(q, rq, g, ret_had);
    if (r == 0)
        r = write_grant(q, rq, g,
                        "INSERT INTO system_auth.resource_role_permissons_index (resource, role) "
                        "VALUES (?, ?)",
                        VALUES(index));
    if (r == 0)
        r = write_grant(q, rq, g,
                        "UPDATE system_auth.role_permissions SET permissions = permissions + ? "
                        "WHERE role = ? AND resource = ?",
                        VALUES(values));
    *ret_had &= g->mask;
    q->auth->changes++;
    return r;
}

/* All that a role may do with a resource. */
static int co_fn drop_grant(cql *q, const request *rq, const grant *g)
{
    const bytes values[] = {bytes_str(g->role), bytes_str(g->resource)};
    const bytes index[] = {values[1], values[0]};
    int r = write_grant(q, rq, g,
                        "DELETE FROM system_auth.role_permissions WHERE role = ? AND resource = ?",
                        VALUES(values));
    if (r == 0)
        r = write_grant(q, rq, g,
                        "DELETE FROM system_auth.resource_role_permissons_index WHERE resource = ? "
                        "AND role = ?",
                        VALUES(index));
    q->auth->changes++;
    return r;
}

int co_fn grant_take(cql *q, const request *rq, const grant *g, unsigned *ret_had)
{
    const bytes values[] = {set_of(g->mask, rq->arena), bytes_str(g->role), bytes_str(g->resource)};
    int r = mask_before(q, rq, g, ret_had);
    if (r == 0 && !(*ret_had & ~g->mask))
        r = drop_grant(q, rq, g);
    else if (r == 0)
        r = write_grant(q, rq, g,
                        "UPDATE system_auth.role_permissions SET permissions = permissions - ? "
                        "WHERE role = ? AND resource = ?",
                        VALUES(values));
    *ret_had &= g->mask;
    q->auth->changes++;
    return r;
}

int co_fn grants_drop_role(cql *q, const request *rq, const char *role)
{
    grants all;
    int r = grants_read(q, rq, role, &all);
    for (unsigned i = 0; i < all.n && r == 0; i++)
        r = drop_grant(q, rq, &all.at[i]);
    return r;
}

/* Whether the resource of this stored name is the keyspace, or part of its data or functions. */
static bool is_in_keyspace(const char *name, const char *keyspace, arena *a)
{
    resource on;
    return resource_parse(name, a, &on) && on.keyspace && strcmp(on.keyspace, keyspace) == 0;
}

#define SELECT_INDEX "SELECT resource, role FROM system_auth.resource_role_permissons_index"

/* A resource with a name contains no other, so one partition of the index has all its grants. A
 * keyspace needs a scan, which also finds the grants that outlasted the drop of their table. */
int co_fn grants_drop_resource(cql *q, const request *rq, const resource *on)
{
    const bytes name = bytes_str(resource_name(on, rq->arena));
    cql_result all;
    int r = on->name ? auth_query(q, rq, SELECT_INDEX " WHERE resource = ?", VALUE(name), &all)
                     : auth_query(q, rq, SELECT_INDEX, NO_VALUES, &all);
    for (size_t i = 0; r == 0 && i < all.n_rows; i++) {
        const grant g = {arena_str(rq->arena, all.values[2 * i + 1]),
                         arena_str(rq->arena, all.values[2 * i]), .follows_schema = true};
        if (on->name || is_in_keyspace(g.resource, on->keyspace, rq->arena))
            r = drop_grant(q, rq, &g);
    }
    return r;
}

int co_fn grant_to_maker(cql *q, const request *rq, const resource *on)
{
    const grant g = {user_name(rq->user), resource_name(on, rq->arena), resource_permissions(on),
                     .follows_schema = true};
    unsigned had;
    return rq->user && q->auth->params.permissions ? grant_add(q, rq, &g, &had) : 0;
}
