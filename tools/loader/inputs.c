#include "tools/loader/inputs.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "storage/cassandra/cassandra_schema.h"
#include "storage/sstable/sstable.h"

typedef struct search {
    arena *arena;
    cassandra_files *list;
    cassandra_file folder;
    const char *only; /* the name of one file; NULL: all */
    map known;
} search;

static void add_own(void *arg, const char *name)
{
    search *s = arg;
    uint64_t generation;
    struct stat status = {0};
    if (!sstable_name_parse(name, &generation) || (s->only && strcmp(name, s->only) != 0))
        return;
    cassandra_file f = s->folder;
    f.path = arena_printf(s->arena, "%s/%s", f.folder, name);
    stat(f.path, &status); /* own_verify reports errors */
    f.bytes = (uint64_t)status.st_size;
    strcpy(f.version, OWN_VERSION);
    if (map_put(&s->known, bytes_str(f.path), s))
        return;
    s->list->p = arena_grow(s->arena, s->list->p, s->list->n, sizeof f);
    s->list->p[s->list->n++] = f;
}

static int find_path(env *e, const char *path, const char *snapshot, search *s, err_info *err)
{
    uint64_t generation;
    const char *name = basename(path);
    bool own_file = sstable_name_parse(name, &generation) && env_exists(e, path);
    cassandra_files other = {0}, *list = own_file ? &other : s->list;
    unsigned first = list->n_folders;
    s->only = own_file ? name : NULL;
    if (own_file)
        path = name == path ? "." : arena_str(s->arena, bytes_of(path, (size_t)(name - path)));
    int r = cassandra_find(e, path, snapshot, s->arena, list, err);
    for (unsigned i = first; i < list->n_folders && (!own_file || i == 0) && r == 0; i++) {
        s->folder = list->folders[i];
        r = env_list(e, s->folder.folder, add_own, s, err);
    }
    return r;
}

/* A snapshot that was copied to a folder of another name has its table's name in schema.cql. */
static int correct_name(env *e, cluster *c, cassandra_file *f, arena *a, err_info *err)
{
    cassandra_file named = *f;
    const schema *s = NULL;
    if (cassandra_is_system(f->keyspace) || !cassandra_name_by_schema(e, &named, a))
        return 0;
    int r = c && f->table && *f->keyspace ? cluster_schema(c, f->keyspace, &s, err) : 0;
    if (!s || !schema_table(s, f->keyspace, f->table))
        *f = named;
    return r;
}

static int correct_names(env *e, cluster *c, cassandra_file *all, unsigned n, arena *a,
                         err_info *err)
{
    cassandra_file before = {0};
    int r = 0;
    for (cassandra_file *f = all; f < all + n && r == 0; f++) {
        if (f > all && f->folder == before.folder && f->table && before.table &&
            !strcmp(f->table, before.table)) {
            f->keyspace = f[-1].keyspace;
            f->table = f[-1].table;
            continue;
        }
        before = *f;
        r = correct_name(e, c, f, a, err);
    }
    return r;
}

static int compare_names(const char *a, const char *b)
{
    return strcmp(a ? a : "", b ? b : "");
}

static int by_table(const cassandra_file *a, const cassandra_file *b)
{
    int order = compare_names(a->keyspace, b->keyspace);
    order = order ? order : compare_names(a->table, b->table);
    return order ? order : input_is_own(a) - input_is_own(b);
}

static int by_table_and_path(const void *a, const void *b)
{
    const cassandra_file *x = a, *y = b;
    return by_table(x, y) ? by_table(x, y) : strverscmp(x->path, y->path);
}

unsigned inputs_of_table(const cassandra_files *all, unsigned first)
{
    unsigned end = first;
    while (end < all->n && by_table(&all->p[first], &all->p[end]) == 0)
        end++;
    return end - first;
}

/* Files of system keyspaces and empty folders go: they would define tables under the old names. */
static int retarget(const loader_options *o, cassandra_files *all, err_info *err)
{
    cassandra_file first = {0};
    unsigned kept = 0;
    for (unsigned i = 0; i < all->n; i++) {
        cassandra_file f = all->p[i];
        if (cassandra_is_system(f.keyspace))
            continue;
        first = kept ? first : f;
        if (o->table ? compare_names(f.table, first.table)
                     : compare_names(f.keyspace, first.keyspace))
            return err_set(err, ERR_INVALID, "--target-%s needs the files of one %s, not %s and %s",
                           o->table ? "table" : "keyspace", o->table ? "table" : "keyspace",
                           first.folder, f.folder);
        f.keyspace = o->keyspace ? o->keyspace : f.keyspace;
        f.table = o->table ? o->table : f.table;
        all->p[kept++] = f;
    }
    all->n = kept;
    all->n_folders = 0;
    return 0;
}

int inputs_find(env *e, const loader_options *o, cluster *c, arena *a, cassandra_files *ret,
                err_info *err)
{
    search s = {.arena = a, .list = ret, .known = {.arena = a}};
    int r = 0;
    *ret = (cassandra_files){0};
    for (size_t i = 0; i < o->paths.n && r == 0; i++) {
        unsigned files = ret->n, folders = ret->n_folders;
        r = find_path(e, o->paths.p[i], o->snapshot, &s, err);
        if (r == 0 && o->snapshot && ret->n == files && ret->n_folders == folders)
            r = err_set(err, ERR_NOT_FOUND, "%s: no snapshot '%s' found", o->paths.p[i],
                        o->snapshot);
    }
    r = r < 0 ? r : correct_names(e, c, ret->p, ret->n, a, err);
    if (r == 0 && o->create_schema)
        r = correct_names(e, c, ret->folders, ret->n_folders, a, err);
    if (r == 0)
        cassandra_find_sources(e, ret, a);
    if (r == 0 && (o->keyspace || o->table))
        r = retarget(o, ret, err);
    if (ret->n)
        qsort(ret->p, ret->n, sizeof *ret->p, by_table_and_path);
    return r;
}
