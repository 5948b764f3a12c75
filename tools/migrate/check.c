/* check.c: ilion-migrate check. The target itself judges the schema, in a temporary keyspace.
 * Tables and types that it already has are compared with the source's. */
#include <signal.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

#include "base/text.h"
#include "base/unicode.h"
#include "tools/migrate/layout.h"
#include "tools/migrate/schema.h"

enum { ABANDONED_S = 3600 };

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
    const char *here = side_setting(&m->sides[TARGET], name, a, e);
    if (!here)
        return e->code;
    here = short_value(here, a);
    if (!is_accepted(value, here, a) && !strstr(value, "AllowAll"))
        migrate_problem(m, "Setting %s is %s on the source and %s on the target", name, value,
                        *here ? here : "not set");
    return 0;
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
    if (m->sides[SOURCE].product != PRODUCT_CASSANDRA) {
        printf("Note: the settings of %s are not compared. Give Ilion the same authentication, "
               "authorization and encryption.\n",
               product_name(m->sides[SOURCE].product));
        return 0;
    }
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

static void drop_trial(migration *m, const char *trial)
{
    const char *statement =
        arena_printf(&m->arena, "DROP KEYSPACE IF EXISTS %s", text_quote(&m->arena, trial, '"'));
    err_info e;
    if (side_execute(&m->sides[TARGET], statement, &e) < 0)
        migrate_problem(m, "Cannot drop the temporary keyspace %s: %s", trial, e.text);
}

/* A trial's name has its start time and process. Another check may be using a recent one. */
static bool is_abandoned(const char *keyspace)
{
    char *end;
    if (strncmp(keyspace, TRIAL_PREFIX, strlen(TRIAL_PREFIX)) != 0)
        return false;
    long long began_s = strtoll(keyspace + strlen(TRIAL_PREFIX), &end, 10);
    return began_s > 0 && began_s < time(NULL) - ABANDONED_S && *end == '_' &&
           text_to_int(end + 1, 1, INT32_MAX, &(int){0});
}

/* Drops what a check has left that was killed, or that lost its connection. */
static int drop_abandoned_trials(migration *m, err_info *e)
{
    cursor c;
    cursor_open_system(&c, &m->sides[TARGET], "SELECT keyspace_name FROM system_schema.keyspaces",
                       NULL, NULL, &m->arena);
    while (cursor_next(&c)) {
        const char *keyspace = cursor_text(&c, "keyspace_name", &m->arena);
        if (is_abandoned(keyspace))
            drop_trial(m, keyspace);
    }
    return cursor_close(&c, e);
}

volatile sig_atomic_t check_interrupted;

static void defer_signal(int number)
{
    check_interrupted = number;
}

/* Of the signals that end the program. One that is ignored stays so. */
static void set_handler(void (*handler)(int))
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        if (signal(numbers[i], handler) == SIG_IGN)
            signal(numbers[i], SIG_IGN);
}

/* A signal waits until the temporary keyspace is dropped. */
static int check_keyspace(migration *m, const char *keyspace, err_info *e)
{
    const char *trial =
        arena_printf(&m->arena, TRIAL_PREFIX "%lld_%d", (long long)time(NULL), getpid());
    set_handler(defer_signal);
    int r = schema_create(m, keyspace, trial, e);
    drop_trial(m, trial);
    set_handler(SIG_DFL);
    if (check_interrupted)
        raise(check_interrupted);
    return r < 0 ? r : user_types_compare(m, keyspace, e);
}

/* Reports row-level permissions, and a table that the target already has, and into which copy would
 * refuse to write, or that differs in what copy leaves alone. */
static int check_table(migration *m, const source_table *t, err_info *e)
{
    cursor c;
    layout l;
    err_info why;
    int r = product_restricts_rows(&m->sides[SOURCE], t->keyspace, t->name, &m->arena, e);
    if (r < 0)
        return r;
    if (r > 0)
        migrate_warning(m, arena_printf(&m->arena,
                                        "table %s.%s: RESTRICT ROWS is not copied; a permission "
                                        "on the target's table covers all its rows",
                                        t->keyspace, t->name));
    cursor_open_system(&c, &m->sides[TARGET],
                       "SELECT id FROM system_schema.tables "
                       "WHERE keyspace_name = ? AND table_name = ?",
                       t->keyspace, t->name, &m->arena);
    if (cursor_next(&c)) {
        if (layout_init(&l, m, t, &why) < 0)
            migrate_problem(m, "Cannot copy %s: %s", l.name, why.text);
        layout_done(&l);
        r = existing_table_compare(m, t, e);
    }
    return cursor_close(&c, e) < 0 ? e->code : r;
}

int check_run(migration *m, err_info *e)
{
    if (strcmp(m->partitioners[SOURCE], m->partitioners[TARGET]) != 0)
        migrate_problem(m, "The source uses %s and the target %s; verify needs the same on both",
                        m->partitioners[SOURCE], m->partitioners[TARGET]);
    if (check_settings(m, e) < 0)
        migrate_problem(m, "Cannot read the settings: %s", e->text);
    roles_check(m);
    int r = drop_abandoned_trials(m, e);
    for (size_t i = 0; r == 0 && i < m->keyspaces.n; i++)
        r = check_keyspace(m, m->keyspaces.p[i], e);
    for (size_t i = 0; r == 0 && i < m->tables.n; i++)
        r = check_table(m, &m->tables.p[i], e);
    return r;
}
