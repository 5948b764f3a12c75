/* cassandra_files.c: see cassandra_files.h. */
#include "storage/cassandra/cassandra_files.h"

#include <ctype.h>
#include <limits.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "base/map.h"
#include "base/text.h"
#include "storage/core/directory.h"

enum { DEPTH_MAX = 8, WORDS_MAX = 6, TABLE_ID_DIGITS = 32, LOG_BYTES_MAX = 16 << 20 };
static const char data_suffix[] = "-Data.db";

static bool ends_with(const char *s, const char *end)
{
    size_t n = strlen(s), m = strlen(end);
    return n >= m && !strcmp(s + n - m, end);
}

/* The words before -Data.db: KEYSPACE-TABLE[-tmp]-VERSION-N up to ka, then
 * [tmp-]VERSION-N-FORMAT. */
typedef struct file_name {
    char text[NAME_MAX + 1];
    const char *keyspace, *table, *version; /* NULL: the name does not say */
} file_name;

static bool parse_name(const char *name, file_name *ret)
{
    const char *words[WORDS_MAX];
    unsigned n = 0;
    if (!ends_with(name, data_suffix) || strchr(name, '+') || name[0] == '.' ||
        strlen(name) > NAME_MAX)
        return false;
    *ret = (file_name){0};
    memcpy(ret->text, name, strlen(name) - strlen(data_suffix));
    for (char *rest = ret->text; rest && n < WORDS_MAX;)
        words[n++] = strsep(&rest, "-");
    bool old = n >= 4 && isdigit((uint8_t)words[n - 1][0]);
    if (n == (old ? 5 : 4) && !strncmp(words[old ? 2 : 0], "tmp", 3))
        return false;
    if (old && n == 4) {
        ret->keyspace = words[0];
        ret->table = words[1];
    }
    ret->version = old ? words[n - 2] : n >= 3 ? words[n - 3] : NULL;
    return !ret->table || !strchr(ret->table, '.'); /* TABLE.INDEX */
}

bool cassandra_is_system(const char *keyspace)
{
    static const char *const names[] = {
        "system",         "system_schema", "system_auth",           "system_distributed",
        "system_traces",  "system_views",  "system_virtual_schema", "system_cluster_metadata",
        "system_backups", "dse_system",    "dse_system_local",      "dse_security",
        "dse_leases",     "dse_perf",      "dse_insights",          "dse_insights_local",
        "dse_analytics",  "solr_admin"};
    return keyspace && text_is_among(keyspace, names, sizeof names / sizeof *names);
}

/* The names in an absolute path. Symbolic links stay: their names are those of tables. */
static directory_entries split_path(const char *path, arena *a)
{
    char cwd[PATH_MAX];
    bool relative = path[0] != '/' && getcwd(cwd, sizeof cwd);
    directory_entries parts = {.arena = a};
    for (char *rest = arena_printf(a, "%s/%s", relative ? cwd : "", path); rest;) {
        const char *part = strsep(&rest, "/");
        if (!strcmp(part, ".."))
            parts.n -= parts.n > 0;
        else if (*part && strcmp(part, "."))
            *array_add(a, parts.names, parts.n) = arena_strdup(a, part);
    }
    return parts;
}

/* The length of TABLE in TABLE-ID; of any other name, all of it. */
static size_t without_id(const char *folder)
{
    const char *dash = strrchr(folder, '-');
    bool has_id = dash && strlen(dash + 1) == TABLE_ID_DIGITS &&
                  strspn(dash + 1, "0123456789abcdef") == TABLE_ID_DIGITS;
    return has_id ? (size_t)(dash - folder) : strlen(folder);
}

typedef struct search {
    env *env;
    const char *snapshot;
    arena *arena;
    map known; /* absolute paths in the list */
    cassandra_files *list;
    err_info *err;
} search;

static bytes absolute(const char *path, arena *a)
{
    directory_entries parts = split_path(path, a);
    const char *joined = "";
    for (uint32_t i = 0; i < parts.n; i++)
        joined = arena_printf(a, "%s/%s", joined, parts.names[i]);
    return bytes_str(joined);
}

/* How many of the last folders are snapshots/TAG (2) or backups (1). A keyspace or a table may
 * have one of these names, too. */
static unsigned copy_depth(directory_entries folders, const file_name *name)
{
    const char *last = folders.n > 0 ? folders.names[folders.n - 1] : "";
    const char *above = folders.n > 1 ? folders.names[folders.n - 2] : "";
    bool is_table = name->table ? !strcmp(last, name->table) && !strcmp(above, name->keyspace)
                                : last[without_id(last)] != 0;
    return is_table ? 0 : !strcmp(above, "snapshots") ? 2 : !strcmp(last, "backups");
}

/* False: what is in this folder is not asked for. depth: of the folder below the given path. */
static bool locate(search *s, const char *folder, unsigned depth, const file_name *name,
                   cassandra_file *ret)
{
    arena *a = s->arena;
    directory_entries folders = split_path(folder, a);
    unsigned copy = copy_depth(folders, name);
    *ret = (cassandra_file){.folder = folder,
                            .snapshot = copy == 2 ? folders.names[folders.n - 1] : NULL};
    if (name->table) {
        ret->keyspace = arena_strdup(a, name->keyspace);
        ret->table = arena_strdup(a, name->table);
    } else if (folders.n >= copy + 2) {
        const char *table = folders.names[folders.n - copy - 1];
        ret->keyspace = folders.names[folders.n - copy - 2];
        ret->table = arena_str(a, bytes_of(table, without_id(table)));
    }
    return s->snapshot ? ret->snapshot && !strcmp(ret->snapshot, s->snapshot)
                       : !copy || depth < copy;
}

static void add_file(search *s, const char *folder, const char *name, unsigned depth)
{
    arena *a = s->arena;
    file_name parsed;
    cassandra_file f;
    if (!parse_name(name, &parsed) || !locate(s, folder, depth, &parsed, &f))
        return;
    f.path = arena_printf(a, "%s/%s", folder, name);
    if (map_put(&s->known, absolute(f.path, a), s))
        return;
    if (parsed.version && strlen(parsed.version) == 2)
        memcpy(f.version, parsed.version, 2);
    file *data;
    if (env_open(s->env, f.path, FILE_READ, &data, NULL) == 0) { /* else cassandra_open reports */
        file_size(data, &f.bytes, NULL);
        file_close(data);
    }
    s->list->p = arena_grow(a, s->list->p, s->list->n, sizeof f);
    s->list->p[s->list->n++] = f;
}

static void add_folder(search *s, const char *folder, unsigned depth)
{
    cassandra_files *list = s->list;
    cassandra_file f;
    if (!locate(s, folder, depth, &(file_name){0}, &f))
        return;
    list->folders = arena_grow(s->arena, list->folders, list->n_folders, sizeof f);
    list->folders[list->n_folders++] = f;
}

/* A transaction log has lines like ADD:[PATH/nb-7-big-,0,8][checksum]. Until its COMMIT line the
 * added files are unfinished; after it the removed ones are obsolete. */
static int read_transaction(search *s, const char *path, map *skipped)
{
    bytes content;
    int r = env_read_file(s->env, path, LOG_BYTES_MAX, s->arena, &content, s->err);
    if (r < 0)
        return r == ERR_NOT_FOUND ? 0 : r; /* not found: the transaction has just ended */
    char *rest = arena_str(s->arena, content);
    const char *verb = strcasestr(rest, "COMMIT:[") ? "REMOVE:[" : "ADD:[";
    while (rest) {
        char *line = strsep(&rest, "\n");
        if (strncasecmp(line, verb, strlen(verb)))
            continue;
        char *stem = strrchr(line, '/') ? strrchr(line, '/') + 1 : line + strlen(verb);
        int n = (int)strcspn(stem, ",");
        n -= n && stem[n - 1] == '-';
        map_put(skipped, bytes_str(arena_printf(s->arena, "%.*s%s", n, stem, data_suffix)), s);
    }
    return 0;
}

static void ignore_name(void *arg, const char *name)
{
    (void)arg;
    (void)name;
}

/* What can be neither listed nor opened is taken for a folder, and so gets reported. */
static bool is_plain_file(env *e, const char *path)
{
    file *f = NULL;
    if (env_list(e, path, ignore_name, NULL, NULL) == 0)
        return false;
    bool plain = strchr(basename(path), '.') || env_open(e, path, FILE_READ, &f, NULL) == 0;
    file_close(f);
    return plain;
}

static int search_folder(search *s, const char *folder, unsigned depth)
{
    directory_entries all;
    map skipped = {.arena = s->arena};
    int r = directory_read(s->env, folder, s->arena, &all, s->err);
    add_folder(s, folder, depth);
    for (uint32_t i = 0; i < all.n && r == 0; i++)
        if (strstr(all.names[i], "_txn_") && ends_with(all.names[i], ".log"))
            r = read_transaction(s, arena_printf(s->arena, "%s/%s", folder, all.names[i]),
                                 &skipped);
    for (uint32_t i = 0; i < all.n && r == 0; i++) {
        const char *name = all.names[i];
        if (name[0] == '.' || !strcmp(name, "lost+found") || map_get(&skipped, bytes_str(name)))
            continue;
        const char *path = arena_printf(s->arena, "%s/%s", folder, name);
        if (is_plain_file(s->env, path))
            add_file(s, folder, name, depth);
        else if (depth < DEPTH_MAX)
            r = search_folder(s, path, depth + 1);
    }
    return r;
}

static int by_path(const void *a, const void *b)
{
    return strverscmp(((const cassandra_file *)a)->path, ((const cassandra_file *)b)->path);
}

/* NOLINTNEXTLINE(readability-function-size): not on the path of a request */
int cassandra_find(env *e, const char *path, const char *snapshot, arena *a, cassandra_files *list,
                   err_info *err)
{
    search s = {e, snapshot, a, {.arena = a}, list, err};
    if (!env_exists(e, path))
        return err_set(err, ERR_NOT_FOUND, "%s: no such file or directory", path);
    for (unsigned i = 0; i < list->n; i++)
        map_put(&s.known, absolute(list->p[i].path, a), &s);
    char *folder = arena_strdup(a, path), *slash;
    while ((slash = strrchr(folder, '/')) && slash > folder && !slash[1])
        *slash = 0;
    int r = 0;
    if (!is_plain_file(e, path)) {
        r = search_folder(&s, folder, 0);
    } else if (slash) {
        *slash = 0;
        add_file(&s, folder, slash + 1, 0);
    } else {
        add_file(&s, ".", folder, 0);
    }
    if (list->n)
        qsort(list->p, list->n, sizeof *list->p, by_path);
    return r;
}
