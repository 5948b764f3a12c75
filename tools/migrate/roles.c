/* roles.c: copies roles with their password hashes, memberships and permissions. */
#include <crypt.h>

#include "base/alloc.h"
#include "base/must.h"
#include "base/text.h"
#include "base/unicode.h"
#include "model/password_format.h"
#include "tools/migrate/migrate.h"

#define DEFAULT_ROLE "cassandra" /* also its password */
enum { DEFAULT_COST_MAX = 14 };  /* a costlier hash takes too long to test */

/* Whether the query finds a row on the target. */
static int target_has(migration *m, const char *query, const char *first, const char *second,
                      err_info *e)
{
    cursor c;
    cursor_open_system(&c, &m->sides[TARGET], query, first, second, &m->arena);
    c.params.cl = m->options.cl;
    bool found = cursor_next(&c);
    return cursor_close(&c, e) < 0 ? e->code : found;
}

static int grant(migration *m, const char *what, const char *role, err_info *e)
{
    const char *statement =
        arena_printf(&m->arena, "GRANT %s TO %s", what, text_quote(&m->arena, role, '\''));
    if (side_execute(&m->sides[TARGET], statement, e) < 0)
        migrate_problem(m, "Cannot %s: %s", statement, e->text);
    return client_is_open(&m->sides[TARGET].client) ? 0 : e->code;
}

static int put_datacenters(migration *m, const char *role, buf *out, err_info *e)
{
    arena *a = &m->arena;
    cursor c;
    if (side_version(&m->sides[SOURCE]) < 400)
        return 0;
    cursor_open_system(&c, &m->sides[SOURCE],
                       "SELECT dcs FROM system_auth.network_permissions WHERE role = ?",
                       arena_printf(a, "roles/%s", role), NULL, a);
    c.params.cl = m->options.cl;
    const char **dcs = cursor_next(&c) ? cursor_texts(&c, "dcs", a) : NULL;
    for (size_t i = 0; dcs && dcs[i]; i++)
        buf_printf(out, "%s%s%s", i ? ", " : " AND ACCESS TO DATACENTERS {",
                   text_quote(a, dcs[i], '\''), dcs[i + 1] ? "" : "}");
    return cursor_close(&c, e);
}

/* Why the target cannot take a password's hash, or NULL. */
static const char *password_obstacle(const migration *m, const char *hash)
{
    if (*hash && strncmp(hash, "$2", 2) != 0 && !password_hash_cost(bytes_str(hash)))
        return "its hash is neither bcrypt nor SHA-512 crypt";
    return *hash && side_version(&m->sides[TARGET]) < 401
               ? "Cassandra accepts password hashes from 4.1 on"
               : NULL;
}

static int create_role(migration *m, const cursor *c, const char *role, err_info *e)
{
    arena *a = &m->arena;
    int r = target_has(m, "SELECT role FROM system_auth.roles WHERE role = ?", role, NULL, e);
    if (r > 0)
        unicode_fprintf(stdout, "Role %s exists on the target and keeps its password.\n", role);
    if (r != 0)
        return r < 0 ? r : 0;
    const char *hash = cursor_text(c, "salted_hash", a);
    buf out = {0};
    buf_printf(&out, "CREATE ROLE %s WITH LOGIN = %s AND SUPERUSER = %s", text_quote(a, role, '\''),
               cursor_flag(c, "can_login") ? "true" : "false",
               cursor_flag(c, "is_superuser") ? "true" : "false");
    r = put_datacenters(m, role, &out, e);
    const char *statement = buf_finish_str(&out, a);
    if (r < 0)
        return r;
    const char *obstacle = password_obstacle(m, hash);
    if (*hash && !obstacle)
        statement =
            arena_printf(a, "%s AND HASHED PASSWORD = %s", statement, text_quote(a, hash, '\''));
    if (side_execute(&m->sides[TARGET], statement, e) < 0)
        migrate_problem(m, "Cannot create role %s: %s", role, e->text);
    else if (obstacle)
        migrate_problem(m, "Created role %s without its password: %s; set one with ALTER ROLE",
                        role, obstacle);
    else
        unicode_fprintf(stdout, "Created role %s.\n", role);
    return 0;
}

static int grant_roles(migration *m, const cursor *c, const char *role, err_info *e)
{
    int r = 0;
    for (const char **held = cursor_texts(c, "member_of", &m->arena); r >= 0 && *held; held++) {
        r = target_has(m, "SELECT role FROM system_auth.role_members WHERE role = ? AND member = ?",
                       *held, role, e);
        if (r == 0)
            r = grant(m, text_quote(&m->arena, *held, '\''), role, e);
    }
    return r < 0 ? r : 0;
}

/* From Cassandra's "name[class^class]" or Ilion's "name(type, type)". */
static const char *function_of(arena *a, const char *keyspace, char *signature)
{
    char *classes = strrchr(signature, '[');
    const type *t;
    buf types = {0};
    size_t name = strcspn(signature, "(");
    if (!classes)
        return arena_printf(a, "FUNCTION %s%s",
                            qualified(a, keyspace, arena_str(a, bytes_of(signature, name))),
                            signature + name);
    *classes++ = 0;
    for (char *rest, *p = strtok_r(classes, "^]", &rest); p; p = strtok_r(NULL, "^]", &rest))
        buf_printf(&types, "%s%s", types.n ? ", " : "",
                   type_parse_class(a, bytes_str(p), &t, NULL, NULL) == 0 ? type_cql_name(a, t)
                                                                          : text_quote(a, p, '\''));
    return arena_printf(a, "FUNCTION %s(%s)", qualified(a, keyspace, signature),
                        buf_finish_str(&types, a));
}

/* A stored resource, such as data/shop/orders, as GRANT names it. NULL: it is unknown. "": it is in
 * a keyspace that is not copied. */
static const char *resource_of(migration *m, const char *stored)
{
    arena *a = &m->arena;
    char *rest = arena_strdup(a, stored);
    const char *root = strsep(&rest, "/");
    bool data = !strcmp(root, "data");
    if (!strcmp(root, "roles"))
        return rest ? arena_printf(a, "ROLE %s", text_quote(a, rest, '\'')) : "ALL ROLES";
    if (!strcmp(root, "mbean"))
        return rest ? arena_printf(a, "MBEAN %s", text_quote(a, rest, '\'')) : "ALL MBEANS";
    if (!data && strcmp(root, "functions") != 0)
        return NULL;
    if (!rest)
        return data ? "ALL KEYSPACES" : "ALL FUNCTIONS";
    const char *keyspace = strsep(&rest, "/");
    if (!options_select(&m->options, keyspace, NULL))
        return "";
    if (!rest)
        return arena_printf(a, "%sKEYSPACE %s", data ? "" : "ALL FUNCTIONS IN ",
                            text_quote(a, keyspace, '"'));
    if (!data)
        return function_of(a, keyspace, rest);
    return strcmp(rest, "*")
               ? arena_printf(a, "TABLE %s", qualified(a, keyspace, rest))
               : arena_printf(a, "ALL TABLES IN KEYSPACE %s", text_quote(a, keyspace, '"'));
}

/* DSE's RESTRICT denies a permission whatever is granted. NULL: the row has no restriction. */
static const char *restriction_of(migration *m, const cursor *c, const char *role)
{
    arena *a = &m->arena;
    if (!*cursor_texts(c, "restricted", a))
        return NULL;
    return arena_printf(a,
                        "the restrictions of role %s on %s: the target has no RESTRICT, so the "
                        "role may be allowed more there",
                        role, cursor_text(c, "resource", a));
}

/* For a resource that the target lacks. DSE names some rows of a table rows/VALUE/data/KS/TABLE. */
static const char *lost_permissions(migration *m, const char *role, const char *stored)
{
    return arena_printf(&m->arena, "the permissions of %s on %s: %s", role, stored,
                        strncmp(stored, "rows/", 5) ? "unknown resource"
                                                    : "the target has no row-level permissions");
}

static int grant_permissions(migration *m, const cursor *c, const char *role, err_info *e)
{
    arena *a = &m->arena;
    const char *stored = cursor_text(c, "resource", a), *resource = resource_of(m, stored);
    int r = 0;
    const char *restriction = restriction_of(m, c, role);
    if (restriction && resource && *resource)
        migrate_problem(m, "Cannot copy %s", restriction);
    if (!resource)
        migrate_problem(m, "Cannot copy %s", lost_permissions(m, role, stored));
    for (const char **p = cursor_texts(c, "permissions", a); r == 0 && resource && *resource && *p;
         p++)
        r = grant(m, arena_printf(a, "%s ON %s", *p, resource), role, e);
    return r;
}

/* Cassandra 5.0's identities and CIDR rules, whose tables have the same form here. */
typedef struct auth_table {
    const char *name, *key, *value;
} auth_table;

static const char *select_auth_rows(const auth_table *t, arena *a)
{
    return arena_printf(a, "SELECT %s, toJson(%s) AS value FROM system_auth.%s", t->key, t->value,
                        t->name);
}

/* A value that the target has stays, because its own roles may rely on it. */
static int copy_auth_row(migration *m, const auth_table *t, const cursor *source, err_info *e)
{
    arena *a = &m->arena;
    const char *key = cursor_text(source, t->key, a), *wanted = cursor_text(source, "value", a);
    cursor c;
    cursor_open_system(&c, &m->sides[TARGET],
                       arena_printf(a, "%s WHERE %s = ?", select_auth_rows(t, a), t->key), key,
                       NULL, a);
    c.params.cl = m->options.cl;
    const char *present = cursor_next(&c) ? cursor_text(&c, "value", a) : "null";
    if (cursor_close(&c, e) < 0)
        return e->code;
    if (!strcmp(present, "null") || !strcmp(present, "[]"))
        return side_execute(
            &m->sides[TARGET],
            arena_printf(a, "INSERT INTO system_auth.%s (%s, %s) VALUES (%s, fromJson(%s))",
                         t->name, t->key, t->value, text_quote(a, key, '\''),
                         text_quote(a, wanted, '\'')),
            e);
    if (strcmp(present, wanted) != 0)
        migrate_warning(
            m, arena_printf(a, "%s %s keeps its %s %s on the target, but has %s on the source",
                            t->key, key, t->value, present, wanted));
    return 0;
}

static int copy_auth_table(migration *m, const auth_table *t, err_info *e)
{
    cursor c;
    int r = 0;
    cursor_open(&c, &m->sides[SOURCE], select_auth_rows(t, &m->arena));
    while (r == 0 && cursor_next(&c))
        r = copy_auth_row(m, t, &c, e);
    return cursor_close(&c, e) < 0 ? e->code : r;
}

/* ScyllaDB 6.0 moved the roles to the keyspace system, and leaves old ones in system_auth. */
static const char *auth_keyspace(migration *m)
{
    cursor c;
    if (m->sides[SOURCE].product != PRODUCT_SCYLLA)
        return "system_auth";
    cursor_open_system(&c, &m->sides[SOURCE], "SELECT role FROM system.roles", NULL, NULL,
                       &m->arena);
    cursor_next(&c);
    bool moved = c.row || (c.error.code && c.error.code != ERR_INVALID);
    cursor_close(&c, &(err_info){0});
    return moved ? "system" : "system_auth";
}

static int for_each_row(migration *m, const char *table,
                        int (*copy)(migration *m, const cursor *c, const char *role, err_info *e),
                        err_info *e)
{
    cursor c;
    int r = 0;
    const char *query = arena_printf(&m->arena, "SELECT * FROM %s.%s", auth_keyspace(m), table);
    for (cursor_open(&c, &m->sides[SOURCE], query); r == 0 && cursor_next(&c);)
        r = copy(m, &c, cursor_text(&c, "role", &m->arena), e);
    return cursor_close(&c, e) < 0 ? e->code : r;
}

/* ---- access that only the target allows ---- */

static bool is_default_password(const char *hash)
{
    const unsigned cost = password_hash_cost(bytes_str(hash));
    if (!cost || cost > DEFAULT_COST_MAX)
        return false;
    autofree struct crypt_data *data = xzalloc(sizeof *data);
    const char *result = crypt_rn(DEFAULT_ROLE, hash, data, sizeof *data);
    return result && strcmp(result, hash) == 0;
}

/* A role that copy has created has the source's hash. Each cluster salts its default password. */
static bool has_other_password(migration *m, const cursor *source, const cursor *target,
                               const char *role)
{
    const char *wanted = cursor_text(source, "salted_hash", &m->arena);
    const char *hash = cursor_text(target, "salted_hash", &m->arena);
    return *hash && strcmp(hash, wanted) != 0 &&
           (strcmp(role, DEFAULT_ROLE) != 0 || !is_default_password(wanted) ||
            !is_default_password(hash));
}

/* The first text of the target's set that the source's row lacks, or NULL. */
static const char *find_extra(const cursor *source, const cursor *target, const char *column,
                              arena *a)
{
    map known = {.arena = a};
    for (const char **x = source->row ? cursor_texts(source, column, a) : NULL; x && *x; x++)
        map_put(&known, bytes_str(*x), x);
    const char **x = cursor_texts(target, column, a);
    while (*x && map_get(&known, bytes_str(*x)))
        x++;
    return *x;
}

static void warn_of_namesake(migration *m, const cursor *source, const cursor *target,
                             const char *role)
{
    const char *what = NULL, *held = find_extra(source, target, "member_of", &m->arena);
    if (held)
        migrate_warning(
            m, arena_printf(
                   &m->arena,
                   "role %s is a member of %s only on the target. Use REVOKE if it should not be",
                   role, held));
    if (cursor_flag(target, "is_superuser") && !cursor_flag(source, "is_superuser"))
        what = "is a superuser only on the target";
    else if (cursor_flag(target, "can_login") && !cursor_flag(source, "can_login"))
        what = "can log in only on the target";
    else if (cursor_flag(target, "can_login") && has_other_password(m, source, target, role))
        what = "may have another password on the target";
    if (what)
        migrate_warning(m, arena_printf(&m->arena,
                                        "role %s %s, and copy gives it the grants and memberships "
                                        "of the source's role. Correct it with ALTER ROLE, or drop "
                                        "it on the target and run copy",
                                        role, what));
}

static bool find_source_role(migration *m, const char *keyspace, const char *role, cursor *ret)
{
    const char *query = arena_printf(&m->arena, "SELECT * FROM %s.roles WHERE role = ?", keyspace);
    cursor_open_system(ret, &m->sides[SOURCE], query, role, NULL, &m->arena);
    ret->params.cl = m->options.cl;
    return cursor_next(ret);
}

/* For a role that the source lacks. */
static int warn_of_extra_role(migration *m, const char *keyspace, const cursor *target,
                              const char *role, err_info *e)
{
    arena *a = &m->arena;
    if (strcmp(role, DEFAULT_ROLE) == 0 && cursor_flag(target, "can_login"))
        migrate_warning(m, "role " DEFAULT_ROLE " is not on the source, but can log in on the "
                           "target and read the copied data. Log in there as another superuser, "
                           "and run DROP ROLE " DEFAULT_ROLE);
    else if (cursor_flag(target, "is_superuser") &&
             strcmp(role, m->options.sides[TARGET].user) != 0)
        migrate_warning(
            m, arena_printf(a, "role %s is not on the source, but is a superuser on the target",
                            role));
    int r = 0;
    for (const char **held = cursor_texts(target, "member_of", a); r == 0 && *held; held++) {
        cursor source;
        if (find_source_role(m, keyspace, *held, &source))
            migrate_warning(m, arena_printf(a,
                                            "role %s exists only on the target, and gets the "
                                            "copied grants of role %s. Use REVOKE if it should not",
                                            role, *held));
        r = cursor_close(&source, e);
    }
    return r;
}

/* The tool's own login gets all permissions on what it creates. */
static int warn_of_extra_grants(migration *m, const char *keyspace, err_info *e)
{
    arena *a = &m->arena;
    const char *query = arena_printf(
        a, "SELECT * FROM %s.role_permissions WHERE role = ? AND resource = ?", keyspace);
    cursor source, target;
    int r = 0;
    cursor_open(&target, &m->sides[TARGET], "SELECT * FROM system_auth.role_permissions");
    while (r == 0 && cursor_next(&target)) {
        const char *role = cursor_text(&target, "role", a),
                   *stored = cursor_text(&target, "resource", a);
        const char *resource = strncmp(stored, "data", 4) ? NULL : resource_of(m, stored);
        if (!resource || !*resource || !strcmp(role, m->options.sides[TARGET].user))
            continue;
        cursor_open_system(&source, &m->sides[SOURCE], query, role, stored, a);
        source.params.cl = m->options.cl;
        cursor_next(&source);
        const char *extra = find_extra(&source, &target, "permissions", a);
        if ((r = cursor_close(&source, e)) == 0 && extra)
            migrate_warning(
                m, arena_printf(
                       a, "role %s has %s on %s only on the target. Use REVOKE if it should not",
                       role, extra, resource));
    }
    return cursor_close(&target, e) < 0 ? e->code : r;
}

static void warn_of_wider_access(migration *m)
{
    if (!m->options.sides[SOURCE].user || !m->options.sides[TARGET].user)
        return;
    const char *keyspace = auth_keyspace(m);
    cursor source, target;
    err_info e;
    int r = 0;
    cursor_open(&target, &m->sides[TARGET], "SELECT * FROM system_auth.roles");
    while (r == 0 && cursor_next(&target)) {
        const char *role = cursor_text(&target, "role", &m->arena);
        const bool is_shared = find_source_role(m, keyspace, role, &source);
        if (is_shared)
            warn_of_namesake(m, &source, &target, role);
        r = cursor_close(&source, &e);
        if (r == 0 && !is_shared)
            r = warn_of_extra_role(m, keyspace, &target, role, &e);
    }
    if (cursor_close(&target, &e) < 0 || r < 0 || warn_of_extra_grants(m, keyspace, &e) < 0)
        unicode_fprintf(stdout, "Note: the target's roles are not compared: %s\n", e.text);
}

/* ---- check and copy ---- */

static int check_row(migration *m, const cursor *c, const char *role, err_info *e)
{
    (void)e;
    arena *a = &m->arena;
    const char *obstacle = password_obstacle(m, cursor_text(c, "salted_hash", a));
    const char *restriction = restriction_of(m, c, role), *stored = cursor_text(c, "resource", a);
    if (*stored && !resource_of(m, stored))
        migrate_warning(m, arena_printf(a, "cannot copy %s", lost_permissions(m, role, stored)));
    if (obstacle)
        migrate_warning(m,
                        arena_printf(a, "cannot copy the password of role %s: %s", role, obstacle));
    if (restriction)
        migrate_warning(m, arena_printf(a, "cannot copy %s", restriction));
    return 0;
}

void roles_check(migration *m)
{
    err_info e;
    service_levels_check(m);
    warn_of_wider_access(m);
    if (m->options.sides[SOURCE].user && (for_each_row(m, "roles", check_row, &e) < 0 ||
                                          for_each_row(m, "role_permissions", check_row, &e) < 0))
        unicode_fprintf(stdout, "Note: the roles are not checked: %s\n", e.text);
}

int roles_copy(migration *m, err_info *e)
{
    warn_of_wider_access(m);
    if (!m->options.sides[SOURCE].user) {
        puts("Note: roles are not copied, because the source has no login.");
        service_levels_check(m);
        return 0;
    }
    int r = m->options.sides[TARGET].user ? for_each_row(m, "roles", create_role, e)
                                          : err_set(e, ERR_INVALID, "the target has no login");
    if (r == 0)
        r = for_each_row(m, "roles", grant_roles, e);
    if (r == 0)
        r = for_each_row(m, "role_permissions", grant_permissions, e);
    static const auth_table tables[] = {{"cidr_groups", "cidr_group", "cidrs"},
                                        {"cidr_permissions", "role", "cidr_groups"},
                                        {"identity_to_role", "identity", "role"}};
    for (size_t i = 0; i < ARRAY_LEN(tables) && r == 0 && side_version(&m->sides[SOURCE]) >= 500;
         i++)
        r = copy_auth_table(m, &tables[i], e);
    if (r == 0)
        r = service_levels_copy(m, e);
    if (r < 0)
        migrate_problem(
            m,
            "Cannot copy the roles: %s\nLog in to both clusters as a superuser, or use --no-roles.",
            e->text);
    return 0;
}
