/* schema.c: creates a keyspace of the source on the target. */
#include "base/text.h"
#include "base/unicode.h"
#include "tools/cqlsh/parse/omitted.h"
#include "tools/migrate/migrate.h"

static const char *statement_of(const char *described, arena *a)
{
    buf out = {0};
    if (!strncmp(described, "CREATE ", 7))
        return described;
    return omitted_table_put(&out, bytes_str(described)) ? buf_finish_str(&out, a) : NULL;
}

static int describe(migration *m, const char *keyspace, definitions *ret, err_info *e)
{
    arena *a = &m->arena;
    cursor c;
    cursor_open_system(&c, &m->sides[SOURCE],
                       arena_printf(a, "DESCRIBE KEYSPACE %s", text_quote(a, keyspace, '"')), NULL,
                       NULL, a);
    while (cursor_next(&c))
        vec_push(ret, (definition){cursor_text(&c, "type", a), cursor_text(&c, "name", a),
                                   statement_of(cursor_text(&c, "create_statement", a), a)});
    return cursor_close(&c, e);
}

/* The length of the keyspace's name at p, quoted or not, if `next` follows it; otherwise 0. */
static size_t keyspace_at(const char *p, const char *keyspace, char next)
{
    size_t n = strlen(keyspace), quotes = *p == '"';
    if (strncmp(p + quotes, keyspace, n) != 0 || (quotes && p[n + 1] != '"'))
        return 0;
    return p[n + 2 * quotes] == next ? n + 2 * quotes : 0;
}

/* Adds IF NOT EXISTS and replaces the keyspace's name, which precedes all string literals. */
static const char *rewrite(const definition *d, const char *keyspace, const char *into, arena *a)
{
    const char *p = d->statement, *literal = p + strcspn(p, "'$");
    char next = strcmp(d->kind, "keyspace") ? '.' : ' ';
    size_t words = !strncmp(p, "CREATE CUSTOM ", 14) || !strncmp(p, "CREATE MATERIALIZED ", 20);
    buf out = {0};
    for (words += 2; *p; p++) {
        buf_u8(&out, (uint8_t)*p);
        if (*p != ' ')
            continue;
        if (words && --words == 0)
            buf_str(&out, "IF NOT EXISTS ");
        size_t n = !words && p < literal ? keyspace_at(p + 1, keyspace, next) : 0;
        if (n)
            buf_str(&out, text_quote(a, into, '"'));
        if (n && next == ' ')
            literal = p;
        p += n;
    }
    return buf_finish_str(&out, a);
}

/* Removes the definitions that it creates. The last pass reports the others. */
static int create_pass(migration *m, definitions *list, const char *keyspace, const char *into,
                       bool last, err_info *e)
{
    side *target = &m->sides[TARGET];
    size_t left = 0;
    for (size_t i = 0; i < list->n; i++) {
        const definition d = list->p[i];
        int r = d.statement ? side_execute(target, rewrite(&d, keyspace, into, &m->arena), e)
                            : err_set(e, ERR_INVALID, "CQL cannot create it; use sstableloader");
        if (r == 0)
            continue;
        if (!client_is_open(&target->client))
            return r;
        if (!strcmp(d.kind, "keyspace")) {
            migrate_problem(m,
                            "Cannot create keyspace %s: %s\nCreate it on the target first, with "
                            "the replication that it needs there.",
                            keyspace, e->text);
            return 1;
        }
        if (last)
            migrate_problem(m, "Cannot create %s %s.%s: %s", d.kind, keyspace, d.name, e->text);
        list->p[left++] = d;
    }
    list->n = left;
    return 0;
}

/* Passes repeat because a type may precede one that it uses. */
static int create_all(migration *m, definitions *list, const char *keyspace, const char *into,
                      err_info *e)
{
    size_t total = list->n, before;
    int r;
    do {
        before = list->n;
        r = create_pass(m, list, keyspace, into, false, e);
    } while (r == 0 && list->n < before);
    if (r == 0)
        r = create_pass(m, list, keyspace, into, true, e);
    if (r == 0)
        unicode_fprintf(stdout, "Keyspace %s: the target accepts %zu of %zu definitions.\n",
                        keyspace, total - list->n, total);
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

int schema_create(migration *m, const char *keyspace, const char *into, err_info *e)
{
    int version = side_version(&m->sides[SOURCE]);
    if (version < 300)
        return err_set(e, ERR_INVALID,
                       "cannot read the schema of Cassandra %s; create it on the target with "
                       "cqlsh or sstableloader, then run copy with --no-schema",
                       m->sides[SOURCE].client.release);
    definitions list = {0};
    int r = version < 400 ? schema_read_v3(m, keyspace, &list, e) : describe(m, keyspace, &list, e);
    if (r == 0 && list.n)
        r = adopt_replication(m, keyspace, &list.p[0], e);
    if (r == 0)
        r = create_all(m, &list, keyspace, into, e);
    vec_done(&list);
    return r < 0 ? r : report_triggers(m, keyspace, e);
}
