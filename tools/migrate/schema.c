/* schema.c: creates a keyspace of the source on the target. */
#include "tools/migrate/schema.h"

#include "base/clock.h"
#include "base/text.h"
#include "base/unicode.h"
#include "model/row/row.h"
#include "tools/migrate/ddl.h"

enum { AGREEMENT_WAIT_S = 30 };

/* ---- one definition ---- */

static bool is_keyspace(const definition *d)
{
    return !strcmp(d->kind, "keyspace");
}

/* "table shop.orders" */
static const char *subject(const creation *c)
{
    const definition *d = c->current;
    arena *a = &c->m->arena;
    return strstr(d->kind, "keyspace") ? arena_printf(a, "%s %s", d->kind, c->keyspace)
                                       : arena_printf(a, "%s %s.%s", d->kind, c->keyspace, d->name);
}

/* A message of the target, with the source's keyspace in place of a temporary one. */
static const char *renamed(const creation *c, const char *text)
{
    buf out = {0};
    for (const char *at; (at = strstr(text, c->into)); text = at + strlen(c->into))
        buf_printf(&out, "%.*s%s", (int)(at - text), text, c->keyspace);
    buf_str(&out, text);
    return buf_finish_str(&out, &c->m->arena);
}

int creation_run(const creation *c, const char *statement, err_info *e)
{
    arena *a = &c->m->arena;
    side *target = &c->m->sides[TARGET];
    native_response response;
    int r = side_send(target, ddl_rewrite(statement, c->keyspace, c->into, a), NULL, 0,
                      NO_TIMESTAMP, a, &response, e);
    for (unsigned i = 0; r == 0 && i < response.n_warnings; i++)
        migrate_warning(c->m, arena_printf(a, "%s: %s", subject(c),
                                           renamed(c, arena_str(a, response.warnings[i]))));
    return r;
}

void creation_refuse(const creation *c, const char *part, const char *why)
{
    arena *a = &c->m->arena;
    why = part ? arena_printf(a, "%s (%s)", renamed(c, why), part) : renamed(c, why);
    if (c->excused)
        unicode_fprintf(stdout, "Note: %s stays as the target has it: %s\n", subject(c), why);
    else
        migrate_problem(c->m, "Cannot create %s: %s%s", subject(c), why,
                        is_keyspace(c->current) ? "\nCreate it on the target first, with the "
                                                  "replication that it needs there."
                                                : "");
}

/* Such a column must be part of every write, but each write time needs a write of its own. */
static void warn_of_not_null(const creation *c)
{
    arena *a = &c->m->arena;
    for (const char **p = ddl_split(c->current->statement, a).columns; *p; p++)
        if (strcmp(ddl_before(*p, "NOT", a), *p) != 0)
            migrate_warning(c->m,
                            arena_printf(a,
                                         "%s: column %s is NOT NULL, so the target can refuse "
                                         "rows and repairs; drop that constraint there until "
                                         "the migration ends",
                                         subject(c), ddl_first_word(*p, a)));
}

/* Comments and security labels have no effect, so a target that lacks them gets only a warning. */
static int create_current(const creation *c, err_info *e)
{
    arena *a = &c->m->arena;
    const char *statement = c->current->statement;
    if (!statement)
        return err_set(e, ERR_INVALID, "CQL cannot create it; use sstableloader");
    warn_of_not_null(c);
    int r = creation_run(c, statement, e);
    if (r != ERR_SYNTAX || !(ddl_begins(statement, "COMMENT") || ddl_begins(statement, "SECURITY")))
        return r;
    migrate_warning(c->m, arena_printf(a, "%s is not copied, because it needs Cassandra 6.0",
                                       ddl_before(statement, "IS", a)));
    return 0;
}

/* Whether the target has a table, view or index of the current definition's name. */
static bool target_has_current(const creation *c)
{
    const char *statement = c->current->statement ? c->current->statement : "";
    const char *query =
        ddl_begins(statement, "CREATE TABLE")
            ? "SELECT id FROM system_schema.tables WHERE keyspace_name = ? AND table_name = ?"
        : ddl_begins(statement, "CREATE MATERIALIZED")
            ? "SELECT id FROM system_schema.views WHERE keyspace_name = ? AND view_name = ?"
        : ddl_begins(statement, "CREATE INDEX") || ddl_begins(statement, "CREATE CUSTOM")
            ? "SELECT kind FROM system_schema.indexes WHERE keyspace_name = ? AND index_name = ? "
              "ALLOW FILTERING"
            : NULL;
    if (!query)
        return false;
    cursor rows;
    cursor_open_system(&rows, &c->m->sides[TARGET], query, c->keyspace, c->current->name,
                       &c->m->arena);
    bool found = cursor_next(&rows);
    cursor_close(&rows, &(err_info){0});
    return found;
}

/* Reports the refusal of the current definition. Returns whether a trial has made a stand-in. */
static bool report(creation *c, const char *why)
{
    c->excused = target_has_current(c);
    if (strcmp(c->keyspace, c->into) != 0)
        return creation_dissect(c, why);
    creation_refuse(c, NULL, why);
    return false;
}

/* ---- a keyspace ---- */

/* Removes the definitions that it creates. The last pass reports the others. 1: the keyspace cannot
 * be created. */
static int create_pass(creation *c, definitions *list, size_t *refused, bool last, err_info *e)
{
    size_t left = 0;
    for (size_t i = 0; i < list->n; i++) {
        if (check_interrupted)
            return err_set(e, ERR_CANCELLED, "interrupted");
        c->current = &list->p[i];
        int r = create_current(c, e);
        if (r < 0 && !client_is_open(&c->m->sides[TARGET].client))
            return r;
        if (r < 0 && (last || is_keyspace(c->current))) {
            ++*refused;
            if (!report(c, e->text) && is_keyspace(c->current))
                return 1;
        } else if (r < 0) {
            list->p[left++] = list->p[i];
        }
    }
    list->n = left;
    return 0;
}

/* Passes repeat because a type may precede one that it uses. */
static int create_all(creation *c, definitions *list, err_info *e)
{
    size_t total = list->n, refused = 0, before;
    int r;
    do {
        before = list->n;
        r = create_pass(c, list, &refused, false, e);
    } while (r == 0 && list->n < before);
    if (r == 0)
        r = create_pass(c, list, &refused, true, e);
    if (r == 0)
        unicode_fprintf(stdout, "Keyspace %s: the target accepts %zu of %zu definitions.\n",
                        c->keyspace, total - refused, total);
    return r < 0 ? r : 0;
}

static int report_triggers(migration *m, const char *keyspace, err_info *e)
{
    arena *a = &m->arena;
    cursor c;
    cursor_open_system(&c, &m->sides[SOURCE],
                       "SELECT * FROM system_schema.triggers WHERE keyspace_name = ?", keyspace,
                       NULL, a);
    while (cursor_next(&c))
        migrate_problem(m, "Cannot create trigger %s on %s.%s: Ilion has no triggers",
                        cursor_text(&c, "trigger_name", a), keyspace,
                        cursor_text(&c, "table_name", a));
    return cursor_close(&c, e);
}

/* A keyspace that the operator has created on the target keeps its replication, also in a trial. */
static int adopt_replication(migration *m, const char *keyspace, definition *d, err_info *e)
{
    arena *a = &m->arena;
    const type *t;
    cursor c;
    cursor_open_system(&c, &m->sides[TARGET],
                       "SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?",
                       keyspace, NULL, a);
    bytes replication = cursor_next(&c) ? cursor_value(&c, "replication", &t) : BYTES_NULL;
    if (replication.p && type_validate(t, replication, NULL) == 0)
        d->statement =
            arena_printf(a, "CREATE KEYSPACE %s WITH replication = %s",
                         text_quote(a, keyspace, '"'), type_to_text(a, t, replication, true));
    return cursor_close(&c, e);
}

/* Whether the option has its default, and is newer than the target. */
static bool is_newer_default(const char *option, int version)
{
    static const struct {
        const char *text;
        int since;
    } defaults[] = {{"additional_write_policy = '99p'", 400}, {"read_repair = 'BLOCKING'", 400},
                    {"speculative_retry = '99p'", 400},       {"memtable = 'default'", 401},
                    {"allow_auto_snapshot = true", 500},      {"incremental_backups = true", 500}};
    for (size_t i = 0; i < sizeof defaults / sizeof *defaults; i++)
        if (version < defaults[i].since && !strcmp(option, defaults[i].text))
            return true;
    return false;
}

/* DESCRIBE prints every option, and an earlier Cassandra refuses those that it lacks. */
static void omit_newer_defaults(migration *m, definition *d)
{
    arena *a = &m->arena;
    const ddl_parts parts = ddl_split(d->statement ? d->statement : "", a);
    const char *joint = parts.structure[0] ? "AND" : "WITH";
    bool omits = false;
    buf out = {0};
    buf_str(&out, ddl_bare(&parts, a));
    for (const char **option = parts.options; *option; option++) {
        if (is_newer_default(*option, side_version(&m->sides[TARGET]))) {
            omits = true;
            continue;
        }
        buf_printf(&out, " %s %s", joint, *option);
        joint = "AND";
    }
    if (omits)
        d->statement = buf_finish_str(&out, a);
    buf_done(&out);
}

int schema_create(migration *m, const char *keyspace, const char *into, err_info *e)
{
    definitions list = {0};
    int r = schema_read(m, keyspace, &list, e);
    if (r == 0 && list.n)
        r = adopt_replication(m, keyspace, &list.p[0], e);
    for (size_t i = 0; r == 0 && i < list.n; i++)
        omit_newer_defaults(m, &list.p[i]);
    if (r == 0)
        r = create_all(&(creation){.m = m, .keyspace = keyspace, .into = into}, &list, e);
    vec_done(&list);
    return r < 0 ? r : report_triggers(m, keyspace, e);
}

/* ---- agreement ---- */

/* 1: every peer of the target's node is known to have that node's schema. */
static int agrees(migration *m, err_info *e)
{
    cursor local, peers;
    side *target = &m->sides[TARGET];
    cursor_open_system(&local, target, "SELECT schema_version FROM system.local", NULL, NULL,
                       &m->arena);
    cursor_open_system(&peers, target, "SELECT schema_version FROM system.peers", NULL, NULL,
                       &m->arena);
    bool same = cursor_next(&local);
    while (same && cursor_next(&peers))
        same = !peers.row[0].p || bytes_eq(peers.row[0], local.row[0]);
    int r = cursor_close(&local, e);
    return cursor_close(&peers, e) < 0 ? e->code : r < 0 ? r : same;
}

/* Cassandra answers a CREATE before its other nodes can take rows of the table. */
int schema_await_agreement(migration *m, err_info *e)
{
    double end_s = clock_mono_s() + AGREEMENT_WAIT_S;
    int r;
    while ((r = agrees(m, e)) == 0 && clock_mono_s() < end_s)
        clock_sleep_s(0.2);
    if (r == 0)
        puts("Note: the target's nodes do not agree on the schema; one of them may be down.");
    return r < 0 ? r : 0;
}
