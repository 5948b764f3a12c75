/* check.c: ilion-migrate check. The target itself judges the schema, in a temporary keyspace.
 * Tables and types that it already has are compared with the source's. */
#include <strings.h>
#include <time.h>
#include <unistd.h>

#include "base/text.h"
#include "base/unicode.h"
#include "tools/migrate/layout.h"

static const struct {
    const char *name, *accepted, *advice;
} refused[] = {
#define REFUSED(name, accepted, advice) {name, accepted, advice},
#define MAP(...)
#define IGNORED(...)
#define PROPERTY(...)
#define ALIAS(...)
#include "config/keys/unsupported.def"
};

/* Cassandra 4 joins the names of nested settings with '_', and 5.0 with '.'. */
static bool is_setting(const char *name, const char *key)
{
    for (; *name && (*name == *key || (*name == '_' && *key == '.')); name++)
        key++;
    return !*name && !*key;
}

/* Without the package and the parameters of a class. */
static const char *short_value(const char *value, arena *a)
{
    return text_short_class(arena_str(a, bytes_of(value, strcspn(value, "{"))));
}

static bool is_accepted(const char *value, const char *accepted, arena *a)
{
    return !*value || strcasestr(arena_printf(a, " null [] %s ", accepted),
                                 arena_printf(a, " %s ", short_value(value, a)));
}

/* Settings that decide who may do what must agree, or the target is less protected. */
static int compare_with_target(migration *m, const char *name, const char *value, err_info *e)
{
    arena *a = &m->arena;
    cursor c;
    cursor_open_system(&c, &m->sides[TARGET],
                       "SELECT value FROM system_views.settings WHERE name = ?", name, NULL, a);
    const char *here = cursor_next(&c) ? short_value(cursor_text(&c, "value", a), a) : "";
    if (!c.error.code && !is_accepted(value, here, a) && !strstr(value, "AllowAll"))
        migrate_problem(m, "Setting %s is %s on the source and %s on the target", name, value,
                        *here ? here : "not set");
    return cursor_close(&c, e);
}

static int check_setting(migration *m, const char *name, const char *value, err_info *e)
{
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        if (is_setting(name, refused[i].name) &&
            !is_accepted(value, refused[i].accepted, &m->arena))
            migrate_problem(m, "Setting %s: %s is not supported; %s", name, value,
                            refused[i].advice);
    if (!strcmp(name, "storage_compatibility_mode") && *value &&
        strcmp(value, "CASSANDRA_4") != 0 && m->max_expiry_s < INT64_MAX)
        migrate_problem(m,
                        "Setting %s is %s on the source, so its rows may expire after 2038-01-19. "
                        "To copy these, " LATE_EXPIRY_ADVICE,
                        name, value);
    static const char *const compared[] = {"authenticator", "authorizer", "network_authorizer",
                                           "cidr_authorizer"};
    for (size_t i = 0; i < sizeof compared / sizeof *compared; i++)
        if (!strcmp(name, compared[i]) ||
            is_setting(name, arena_printf(&m->arena, "%s.class_name", compared[i])))
            return compare_with_target(m, compared[i], value, e);
    return 0;
}

static int check_settings(migration *m, err_info *e)
{
    arena *a = &m->arena;
    cursor c;
    int r = 0;
    if (side_version(&m->sides[SOURCE]) < 400) {
        puts("Note: Cassandra shows its settings through CQL from 4.0 on. Start an Ilion node "
             "with the source's cassandra.yaml and read its log.");
        return 0;
    }
    cursor_open_system(&c, &m->sides[SOURCE], "SELECT name, value FROM system_views.settings", NULL,
                       NULL, a);
    while (r == 0 && cursor_next(&c))
        r = check_setting(m, cursor_text(&c, "name", a), cursor_text(&c, "value", a), e);
    return cursor_close(&c, e) < 0 ? e->code : r;
}

static int check_keyspace(migration *m, const char *keyspace, err_info *e)
{
    const char *trial =
        arena_printf(&m->arena, "ilion_migrate_check_%lld_%d", (long long)time(NULL), getpid());
    err_info dropping;
    int r = schema_create(m, keyspace, trial, e);
    if (side_execute(&m->sides[TARGET],
                     arena_printf(&m->arena, "DROP KEYSPACE IF EXISTS %s", trial), &dropping) < 0)
        migrate_problem(m, "Cannot drop the temporary keyspace %s: %s", trial, dropping.text);
    return r < 0 ? r : user_types_compare(m, keyspace, e);
}

/* Reports a table that the target already has, and into which copy would refuse to write. */
static int check_table(migration *m, const source_table *t, err_info *e)
{
    cursor c;
    layout l;
    err_info why;
    cursor_open_system(&c, &m->sides[TARGET],
                       "SELECT id FROM system_schema.tables "
                       "WHERE keyspace_name = ? AND table_name = ?",
                       t->keyspace, t->name, &m->arena);
    if (cursor_next(&c)) {
        if (layout_init(&l, m, t, &why) < 0)
            migrate_problem(m, "Cannot copy %s: %s", l.name, why.text);
        layout_done(&l);
    }
    return cursor_close(&c, e);
}

int check_run(migration *m, err_info *e)
{
    if (strcmp(m->partitioners[SOURCE], m->partitioners[TARGET]) != 0)
        migrate_problem(m, "The source uses %s and the target %s; verify needs the same on both",
                        m->partitioners[SOURCE], m->partitioners[TARGET]);
    if (check_settings(m, e) < 0)
        migrate_problem(m, "Cannot read the settings: %s", e->text);
    int r = 0;
    for (size_t i = 0; r == 0 && i < m->keyspaces.n; i++)
        r = check_keyspace(m, m->keyspaces.p[i], e);
    for (size_t i = 0; r == 0 && i < m->tables.n; i++)
        r = check_table(m, &m->tables.p[i], e);
    return r;
}
