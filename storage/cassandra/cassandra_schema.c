/* cassandra_schema.c: chooses the sources of the catalog, and the entries that are asked for. */
#include "storage/cassandra/source_table.h"
#include "storage/cassandra/statistics.h"

/* Reads the schema tables of the data directory that a table's folder lies in. */
static int read_nearby(catalog *c, const cassandra_file *f, const char *snapshot, map *searched,
                       err_info *err)
{
    static const char *const keyspaces[] = {"system_schema", "system"};
    arena *a = c->arena;
    /* By the path's text where it is long enough: the folder may be a link to another disk. */
    char *root = arena_strdup(a, f->folder), *slash;
    unsigned up = f->snapshot ? 4 : 2;
    for (; up && (slash = strrchr(root, '/')) && slash[1] != '.'; up--)
        *slash = 0;
    for (; up; up--)
        root = arena_printf(a, "%s/..", root);
    if (map_put(searched, bytes_str(arena_printf(a, "%s//%s", root, snapshot ? snapshot : "")), c))
        return 0;
    cassandra_files files = {0};
    for (size_t i = 0; i < sizeof keyspaces / sizeof *keyspaces; i++)
        cassandra_find(c->env, arena_printf(a, "%s/%s", root, keyspaces[i]), snapshot, a, &files,
                       NULL);
    return catalog_read_tables(c, &files, err);
}

/* The header of a file has the comparator and the default validator that schema.cql lacks. */
static void correct_guess(catalog *c, catalog_entry *t, const cassandra_file *f)
{
    arena *a = c->arena;
    data_file d;
    statistics s;
    data_open(&d, c->env, f);
    statistics_read(&d, a, &s);
    for (unsigned i = 0; data_ok(&d) && s.clustering.n == 1 && i < t->n_columns; i++) {
        catalog_column *col = &t->columns[i];
        stored_type names = s.clustering.p[0].as;
        if (col->kind == COLUMN_STATIC && names.type->kind != TYPE_TEXT)
            type_from_text(a, names.type, bytes_str(col->name), &col->name_bytes, NULL);
        if (col->kind == COLUMN_REGULAR && s.regulars.n == 1)
            col->type = type_cql_name(a, s.regulars.p[0].as.type);
        if (col->kind == COLUMN_CLUSTERING) {
            col->type = type_cql_name(a, names.type);
            col->desc = names.desc;
        }
    }
    if (d.error.code == ERR_IO)
        c->unreadable = d.error;
    data_close(&d);
}

/* In the order of preference. */
typedef enum source { TABLES_BESIDE, SCHEMA_CQL, TABLES_LIVE, SOURCES } source;

static int want_table(catalog *c, const cassandra_file *f, source from, map *searched,
                      err_info *err)
{
    if (!f->table || cassandra_is_system(f->keyspace))
        return 0;
    catalog_entry *t = catalog_find(c, CASSANDRA_TABLE, f->keyspace, f->table);
    int r = 0;
    if (from == SCHEMA_CQL && !t)
        catalog_read_cql(c, f);
    else if (!t || (from == TABLES_LIVE &&
                    !catalog_find(c, CASSANDRA_KEYSPACE, f->keyspace, f->keyspace)))
        r = read_nearby(c, f, from == TABLES_LIVE ? NULL : f->snapshot, searched, err);
    t = catalog_find(c, CASSANDRA_TABLE, f->keyspace, f->table);
    if (t)
        t->wanted = true;
    if (t && t->guessed && f->path && from == SCHEMA_CQL)
        correct_guess(c, t, f);
    return r;
}

int cassandra_schema_read(env *e, const cassandra_files *files, arena *a, cassandra_schema *ret,
                          err_info *err)
{
    catalog c = {.env = e, .arena = a, .by_name = {.arena = a}};
    map searched = {.arena = a};
    int r = catalog_read_tables(&c, files, err);
    for (unsigned i = 0; i < c.n; i++)
        c.entries[i]->wanted = true;
    for (source from = TABLES_BESIDE; from < SOURCES; from++) {
        for (unsigned i = 0; i < files->n && r == 0; i++)
            r = want_table(&c, &files->p[i], from, &searched, err);
        for (unsigned i = 0; i < files->n_folders && r == 0; i++)
            r = want_table(&c, &files->folders[i], from, &searched, err);
    }
    if (r == 0 && c.unreadable.code)
        r = err_set(err, c.unreadable.code, "%s", c.unreadable.text);
    if (r == 0)
        *ret = catalog_definitions(&c);
    return r;
}

static const source_table *find_source(catalog *shared, map *searched, const cassandra_file *f)
{
    catalog own = {.env = shared->env, .arena = shared->arena, .by_name = {.arena = shared->arena}};
    const source_table *beside = source_table_of(&own, catalog_read_cql(&own, f));
    if (beside || !f->table)
        return beside;
    const catalog_entry *t = NULL;
    const char *const snapshots[] = {f->snapshot, NULL};
    for (size_t i = 0; !t && i < 2; i++) {
        unsigned first = shared->n;
        if (read_nearby(shared, f, snapshots[i], searched, NULL) < 0)
            for (; first < shared->n; first++)
                shared->entries[first]->unsupported = "its schema tables are damaged";
        t = catalog_find(shared, CASSANDRA_TABLE, f->keyspace, f->table);
    }
    return source_table_of(shared, t);
}

static bool is_same_table(const cassandra_file *a, const cassandra_file *b)
{
    return !strcmp(a->folder, b->folder) &&
           !strcmp(a->table ? a->table : "", b->table ? b->table : "");
}

void cassandra_find_sources(env *e, cassandra_files *files, arena *a)
{
    catalog shared = {.env = e, .arena = a, .by_name = {.arena = a}};
    map searched = {.arena = a};
    for (unsigned i = 0; i < files->n; i++) {
        cassandra_file *f = &files->p[i];
        if (i && is_same_table(f, f - 1))
            f->source = f[-1].source;
        else if (!cassandra_is_system(f->keyspace))
            f->source = find_source(&shared, &searched, f);
    }
}

bool cassandra_name_by_schema(env *e, cassandra_file *f, arena *a)
{
    catalog c = {.env = e, .arena = a, .by_name = {.arena = a}};
    const catalog_entry *t = catalog_read_cql(&c, &(cassandra_file){.folder = f->folder});
    if (t) {
        f->keyspace = t->keyspace;
        f->table = t->name;
    }
    return t;
}
