/* main.c: ilion-migrate. Connects to both clusters, selects the tables and runs a command. */
#include "base/hash.h"
#include "base/text.h"
#include "base/unicode.h"
#include "base/version.h"
#include "model/row/row.h"
#include "tools/migrate/schema.h"

void migrate_problem(migration *m, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    unicode_vfprintf(stdout, fmt, ap);
    va_end(ap);
    putchar('\n');
    m->problems++;
}

void migrate_warning(migration *m, const char *text)
{
    if (!map_put(&m->warnings, bytes_str(text), m))
        unicode_fprintf(stdout, "Warning: %s\n", text);
}

/* From a row of system.local, where each product has columns of its own. */
static product product_of(const cursor *local)
{
    if (cursor_value(local, "dse_version", NULL).n)
        return PRODUCT_DSE;
    return client_find_column(&local->rows, "supported_features") >= 0 ? PRODUCT_SCYLLA
                                                                       : PRODUCT_CASSANDRA;
}

/* Connects, and reads the node's product and partitioner, and the host ids of its cluster. */
static int connect_side(migration *m, int which, err_info *e)
{
    side *s = &m->sides[which];
    cursor c;
    int r = side_connect(s, e);
    if (r < 0)
        return r;
    m->partitioners[which] = s->data_center = "";
    vec_push(&m->hosts[which], BYTES_NULL);
    cursor_open_system(&c, s, "SELECT * FROM system.local", NULL, NULL, &m->arena);
    if (cursor_next(&c)) {
        s->product = product_of(&c);
        s->data_center = cursor_text(&c, "data_center", &m->arena);
        m->partitioners[which] = text_short_class(cursor_text(&c, "partitioner", &m->arena));
        m->hosts[which].p[0] = arena_copy(&m->arena, cursor_value(&c, "host_id", NULL));
    }
    if ((r = cursor_close(&c, e)) < 0)
        return r;
    cursor_open_system(&c, s, "SELECT host_id FROM system.peers", NULL, NULL, &m->arena);
    while (cursor_next(&c))
        if (c.row[0].n)
            vec_push(&m->hosts[which], arena_copy(&m->arena, c.row[0]));
    return cursor_close(&c, e);
}

bool migrate_target_has_host(const migration *m, bytes host_id)
{
    for (size_t i = 0; i < m->hosts[TARGET].n; i++)
        if (bytes_eq(m->hosts[TARGET].p[i], host_id))
            return true;
    return false;
}

/* Names and table ids do not tell a cluster from one that was restored from it. */
static void identify_source(migration *m)
{
    bytes *ids = m->hosts[SOURCE].p;
    qsort(ids, m->hosts[SOURCE].n, sizeof *ids, bytes_order);
    m->source_id = arena_printf(&m->arena, "%016llx", (unsigned long long)hash_seeded(ids[0], 0));
}

/* A role may lack the permission to read the setting. The target then judges each write. */
static int64_t read_max_expiry(migration *m)
{
    const char *mode =
        side_setting(&m->sides[TARGET], "storage_compatibility_mode", &m->arena, &(err_info){0});
    return mode && !strcmp(mode, "CASSANDRA_4") ? LATE_TIME_S - 1 : INT64_MAX;
}

static int connect_sides(migration *m, err_info *e)
{
    int r = 0;
    for (int i = 0; r == 0 && i < SIDES; i++)
        r = connect_side(m, i, e);
    if (r == 0)
        m->max_expiry_s = read_max_expiry(m);
    if (r < 0 || m->options.command == MIGRATE_UNDO)
        return r;
    if (bytes_eq(m->hosts[SOURCE].p[0], m->hosts[TARGET].p[0]))
        return err_set(e, ERR_INVALID, "the source and the target are the same node");
    if (migrate_target_has_host(m, m->hosts[SOURCE].p[0]))
        return err_set(e, ERR_INVALID, "the source and the target are the same cluster");
    identify_source(m);
    return 0;
}

/* The keyspaces of a product's features are selected only by name. */
static bool is_selected(const migration *m, const char *keyspace, const char *name)
{
    return !product_is_system_keyspace(keyspace) && options_select(&m->options, keyspace, name) &&
           (m->options.n_names || !product_owns_keyspace(m->sides[SOURCE].product, keyspace));
}

static int list_keyspaces(migration *m, err_info *e)
{
    cursor c;
    cursor_open_system(&c, &m->sides[SOURCE],
                       side_version(&m->sides[SOURCE]) < 300
                           ? "SELECT keyspace_name FROM system.schema_keyspaces"
                           : "SELECT keyspace_name FROM system_schema.keyspaces",
                       NULL, NULL, &m->arena);
    while (cursor_next(&c)) {
        const char *keyspace = cursor_text(&c, "keyspace_name", &m->arena);
        if (is_selected(m, keyspace, NULL))
            vec_push(&m->keyspaces, keyspace);
        else if (!m->options.n_names && !product_is_system_keyspace(keyspace))
            unicode_fprintf(stdout, "Note: keyspace %s belongs to %s; name it to include it.\n",
                            keyspace, product_name(m->sides[SOURCE].product));
    }
    return cursor_close(&c, e);
}

static void open_tables(migration *m, int which, cursor *c)
{
    cursor_open_system(c, &m->sides[which],
                       side_version(&m->sides[which]) < 300
                           ? "SELECT keyspace_name, columnfamily_name AS table_name "
                             "FROM system.schema_columnfamilies"
                           : "SELECT keyspace_name, table_name FROM system_schema.tables",
                       NULL, NULL, &m->arena);
}

static int list_tables(migration *m, err_info *e)
{
    cursor c;
    open_tables(m, SOURCE, &c);
    while (cursor_next(&c)) {
        source_table t = {cursor_text(&c, "keyspace_name", &m->arena),
                          cursor_text(&c, "table_name", &m->arena)};
        if (!is_selected(m, t.keyspace, t.name))
            continue;
        const char *purpose =
            product_table_purpose(&m->sides[SOURCE], t.keyspace, t.name, &m->arena);
        if (purpose)
            unicode_fprintf(stdout, "Note: %s.%s is left out, because it holds %s.\n", t.keyspace,
                            t.name, purpose);
        else
            vec_push(&m->tables, t);
    }
    return cursor_close(&c, e);
}

static bool exists(const migration *m, const char *name)
{
    for (size_t i = 0; i < m->keyspaces.n; i++)
        if (!strcmp(name, m->keyspaces.p[i]))
            return true;
    for (size_t i = 0; i < m->tables.n; i++)
        if (options_name_covers(name, m->tables.p[i].keyspace, m->tables.p[i].name))
            return true;
    return false;
}

static int warn_of_extra_tables(migration *m, err_info *e)
{
    arena *a = &m->arena;
    cursor c;
    open_tables(m, TARGET, &c);
    while (cursor_next(&c)) {
        source_table t = {cursor_text(&c, "keyspace_name", a), cursor_text(&c, "table_name", a)};
        const char *name = arena_printf(a, "%s.%s", t.keyspace, t.name);
        if (is_selected(m, t.keyspace, t.name) && exists(m, t.keyspace) && !exists(m, name) &&
            !product_table_purpose(&m->sides[TARGET], t.keyspace, t.name, a))
            migrate_warning(
                m,
                arena_printf(a, "table %s exists only on the target, and is not compared.", name));
    }
    return cursor_close(&c, e);
}

static int select_tables(migration *m, err_info *e)
{
    int r = list_keyspaces(m, e);
    if (r == 0)
        r = list_tables(m, e);
    for (int i = 0; r == 0 && i < m->options.n_names; i++)
        if (!exists(m, m->options.names[i]))
            r = err_set(e, ERR_INVALID, "the source has no user keyspace or table '%s'",
                        m->options.names[i]);
    return r == 0 && m->options.command == MIGRATE_VERIFY ? warn_of_extra_tables(m, e) : r;
}

static int copy_run(migration *m, err_info *e)
{
    int r = 0;
    if (!m->keyspaces.n && (m->options.no_roles || !m->options.sides[SOURCE].user))
        return err_set(e, ERR_INVALID, "the source has no keyspace to copy; check --source");
    for (size_t i = 0; r == 0 && !m->options.no_schema && i < m->keyspaces.n; i++)
        r = schema_create(m, m->keyspaces.p[i], m->keyspaces.p[i], e);
    if (r == 0 && !m->options.no_schema)
        r = schema_await_agreement(m, e);
    for (size_t i = 0; r == 0 && i < m->tables.n; i++)
        r = existing_table_compare(m, &m->tables.p[i], e);
    if (r == 0 && !m->options.no_roles)
        r = roles_copy(m, e);
    return r < 0 || m->options.no_rows ? r : rows_copy(m, e);
}

/* ---- the last line: what was done, and what was left out ---- */

static void print_checked(const migration *m)
{
    printf("Checked %zu keyspaces with %zu tables, without their rows.", m->keyspaces.n,
           m->tables.n);
}

static void print_copied(const migration *m)
{
    const migrate_options *o = &m->options;
    printf("Copied %llu rows of %llu tables in %zu keyspaces, without %s%s%s.",
           (unsigned long long)m->done.rows, (unsigned long long)m->done.tables, m->keyspaces.n,
           o->no_schema ? "the schema, " : "", o->no_roles ? "roles, " : "",
           o->no_rows ? "rows" : "tombstones");
    if (m->done.earlier_tables)
        printf(" An earlier run copied rows of %llu tables.",
               (unsigned long long)m->done.earlier_tables);
}

static void print_compared(const migration *m)
{
    if (m->uncompared)
        printf("%llu rows could not be compared in full. ", (unsigned long long)m->uncompared);
    printf("Compared %llu rows of %llu tables, without %sviews and indexes.",
           (unsigned long long)m->done.rows, (unsigned long long)m->done.tables,
           m->options.values_only      ? "write times, TTLs, "
           : m->options.no_write_times ? "write times, "
                                       : "");
}

static void print_put_back(const migration *m)
{
    printf("%llu rows of %llu tables have their saved values, with later write times.",
           (unsigned long long)m->done.rows, (unsigned long long)m->done.tables);
    if (m->done.unknown_markers)
        printf(" The lifetime of the row marker was unknown for %llu rows, so their keys do not "
               "expire.",
               (unsigned long long)m->done.unknown_markers);
}

static const struct command {
    int (*run)(migration *m, err_info *e);
    const char *success;
    void (*print_extent)(const migration *m);
} commands[] = {{check_run, "Found nothing that Ilion does not support.", print_checked},
                {copy_run, "The copy is complete.", print_copied},
                {verify_run, "No differences.", print_compared},
                {undo_run, "The repair is undone.", print_put_back}};

static void print_verdict(const migration *m, const struct command *c)
{
    if (m->warnings.n)
        printf("Warnings: %zu.\n", m->warnings.n);
    if (m->repaired)
        printf("Repaired rows: %llu.\n", (unsigned long long)m->repaired);
    if (m->problems)
        printf("Problems: %llu. ", (unsigned long long)m->problems);
    else
        printf("%s ", c->success);
    c->print_extent(m);
    if (m->done.incomplete_tables)
        printf(" %llu tables are incomplete.", (unsigned long long)m->done.incomplete_tables);
    putchar('\n');
}

int main(int argc, char **argv)
{
    static migration m = {.repairs.fd = -1};
    err_info e;
    version_exit_if_asked("ilion-migrate", argc, argv);
    signal(SIGPIPE, SIG_IGN);
    setvbuf(stdout, NULL, _IOLBF, 0);
    arena_init(&m.arena, 4096);
    m.warnings.arena = &m.arena;
    options_parse(&m.options, argc, argv, &m.arena);
    m.undo = (undo_file){m.options.undo_paths[0], m.options.undo_paths};
    const bool undoes = m.options.command == MIGRATE_UNDO;
    side_init(&m.sides[SOURCE], undoes ? "target" : "source", &m.options.sides[SOURCE],
              m.options.cl);
    side_init(&m.sides[TARGET], "target", &m.options.sides[TARGET], m.options.cl);
    int r = refused_file_open(&m.refused, m.options.refused_file, &e);
    if (r == 0)
        r = connect_sides(&m, &e);
    if (r == 0 && !undoes)
        r = select_tables(&m, &e);
    if (r == 0)
        r = commands[m.options.command].run(&m, &e);
    if (r < 0)
        unicode_fprintf(stderr, "ilion-migrate: %s\n", e.text);
    else
        print_verdict(&m, &commands[m.options.command]);
    refused_file_close(&m.refused);
    undo_file_close(&m.undo);
    for (int i = 0; i < SIDES; i++)
        client_done(&m.sides[i].client);
    return r < 0 || m.problems;
}
