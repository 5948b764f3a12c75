/* tool.c: see tool.h. */
#include "tools/sstable/tool.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/hex.h"
#include "base/unicode.h"
#include "storage/files/folder.h"
#include "storage/maintenance/verify.h"
#include "storage/offline/peek.h"
#include "storage/storage.h"

enum { LEVELS_UP = 6, ID_TEXT = 32 };

void tool_init(tool *t, const char *name)
{
    runtime_options o = {.workers = 1, .io_threads = 1, .long_threads = 1};
    *t = (tool){.name = name};
    t->runtime = runtime_new_uv(&o);
    t->env = runtime_env(t->runtime, 0);
    arena_init(&t->arena, 4096);
}

int tool_done(tool *t, int status)
{
    schema_unref(t->schema);
    free(t->data_dir);
    arena_done(&t->arena);
    runtime_free(t->runtime);
    return fflush(stdout) != 0 ? 1 : status;
}

void tool_complain(const tool *t, const err_info *e)
{
    fflush(stdout);
    tool_print_line(stderr, "%s: %s", t->name, e->text);
}

/* ---- progress ---- */

void tool_progress(const tool *t, const char *what, uint64_t done, uint64_t total)
{
    static time_t last;
    time_t now = time(NULL);
    if (now == last || !isatty(STDERR_FILENO))
        return;
    last = now;
    fprintf(stderr, "\r%s: %s %3.0f %%", t->name, what,
            total ? 100.0 * (double)done / (double)total : 100.0);
}

void tool_progress_end(void)
{
    if (isatty(STDERR_FILENO))
        fprintf(stderr, "\r\033[K");
}

/* ---- where a file stands ---- */

/* The first name of a path, or NULL. */
static char *take_name(const char **path, arena *a)
{
    size_t n = strcspn(*path, "/");
    char *name = n ? arena_str(a, bytes_of(*path, n)) : NULL;
    *path += n + ((*path)[n] == '/');
    return name;
}

place tool_find_place(tool *t, const char *path)
{
    place p = {0};
    char *full = realpath(path, NULL);
    if (!full)
        return p;
    char *dir = arena_strdup(&t->arena, full), *slash;
    for (int i = 0; i < LEVELS_UP && !p.data_dir && (slash = strrchr(dir, '/')) && slash != dir;
         i++) {
        *slash = 0;
        if (env_exists(t->env, arena_printf(&t->arena, "%s/MANIFEST", dir)))
            p.data_dir = dir;
    }
    if (p.data_dir) {
        const char *below = full + strlen(p.data_dir) + 1;
        p.keyspace = take_name(&below, &t->arena);
        p.directory = take_name(&below, &t->arena);
    }
    free(full);
    return p;
}

/* ---- the schema ---- */

static int read_rows(storage *s, env *e, const table *t, arena *a, read_result **ret, err_info *err)
{
    read_command c = {.table = t->id,
                      .partitioner = peek_partitioner(s),
                      .with_static = table_has_static(t),
                      .limit = UINT32_MAX,
                      .partition_limit = UINT32_MAX,
                      .now_s = env_now_us(e) / 1000000};
    return storage_read(s, REQUEST(e, a, err), &c, ret);
}

static void ignore_aside(void *arg, const char *why)
{
    (void)arg, (void)why; /* the files do not depend on it */
}

static int build_schema(tool *t, storage *s, const schema *fixed, schema **ret, err_info *err)
{
    schema_rows rows = {.n_tables = SCHEMA_SOURCES, .aside = ignore_aside};
    arena a;
    int r = 0;
    arena_init(&a, 64 << 10);
    for (unsigned i = 0; i < SCHEMA_SOURCES && r == 0; i++) {
        read_result *result = NULL;
        rows.tables[i].table = schema_table(fixed, "system_schema", schema_sources[i]);
        r = read_rows(s, t->env, rows.tables[i].table, &a, &result, err);
        rows.tables[i].result = result;
    }
    if (r == 0)
        r = schema_build(peek_partitioner(s), &rows, NULL, 0, ret, err);
    arena_done(&a);
    return r;
}

static int read_schema(tool *t, const char *data_dir, const char *commitlog, schema **ret,
                       err_info *err)
{
    schema *fixed = schema_system(PARTITIONER_MURMUR3); /* for the tables' ids alone */
    uuid ids[SCHEMA_SOURCES];
    storage *s;
    for (unsigned i = 0; i < SCHEMA_SOURCES; i++)
        ids[i] = schema_table(fixed, "system_schema", schema_sources[i])->id;
    peek_options o = {data_dir, commitlog, ids, SCHEMA_SOURCES};
    int r = peek_open(t->env, &o, &s, err);
    if (r == 0) {
        r = build_schema(t, s, fixed, ret, err);
        peek_close(s);
    }
    schema_unref(fixed);
    return r;
}

/* Reads the data directory's schema unless it is that of the last file. */
static void load_schema(tool *t, const char *data_dir, bool with_log)
{
    schema *fresh;
    if (t->data_dir && strcmp(t->data_dir, data_dir) == 0 && t->with_log == with_log)
        return;
    const char *log = !with_log      ? NULL
                      : t->commitlog ? t->commitlog
                                     : arena_printf(&t->arena, "%s/../commitlog", data_dir);
    err_info err = {0};
    if (read_schema(t, data_dir, log, &fresh, &err) < 0) {
        if (!with_log || t->commitlog)
            tool_complain(t, &err);
        return;
    }
    schema_unref(t->schema);
    free(t->data_dir);
    t->schema = fresh;
    t->data_dir = xstrdup(data_dir);
    t->with_log = with_log;
}

/* By the id in the directory's name, else by the names: a table made anew has another id. */
static const table *find_table(tool *t, const place *p)
{
    size_t n = strlen(p->directory);
    uuid id;
    if (!t->schema || !folder_table_id(p->directory, &id))
        return NULL;
    const table *found = schema_table_by_id(t->schema, &id);
    return found ? found
                 : schema_table(t->schema, p->keyspace,
                                arena_str(&t->arena, bytes_of(p->directory, n - ID_TEXT - 1)));
}

void tool_read_schema(tool *t, const char *data_dir)
{
    load_schema(t, data_dir, false);
    load_schema(t, data_dir, true);
}

static const table *table_of(tool *t, const place *p)
{
    if (!p->data_dir || !p->directory)
        return NULL;
    load_schema(t, p->data_dir, false);
    const table *found = find_table(t, p);
    if (found)
        return found;
    load_schema(t, p->data_dir, true);
    return find_table(t, p);
}

static int level_of(tool *t, const place *p, const char *path)
{
    storage *s;
    peek_options o = {.data_dir = p->data_dir};
    char *full = realpath(path, NULL);
    int level = -1;
    if (p->data_dir && full && peek_open(t->env, &o, &s, NULL) == 0) {
        level = peek_level(s, full);
        peek_close(s);
    }
    free(full);
    return level;
}

int tool_open(tool *t, const char *path, target *ret, err_info *err)
{
    *ret = (target){.level = -1};
    int r = sstable_open(t->env, &(sstable_source){path}, &ret->file, err);
    if (r < 0)
        return r;
    if (!verify_find_partitioner(ret->file, &ret->partitioner))
        ret->partitioner = PARTITIONER_MURMUR3;
    place p = tool_find_place(t, path);
    ret->table = table_of(t, &p);
    ret->level = level_of(t, &p, path);
    return 0;
}

void target_done(target *x)
{
    x->file = sstable_unref(x->file);
}

/* ---- text ---- */

char *key_text(const target *x, bytes key, arena *a)
{
    const table *t = x->table;
    if (!t)
        return hex_text(a, "0x", key);
    bytes *parts = arena_array(a, bytes, t->n_partition);
    parts[0] = key;
    if (t->n_partition > 1 && partition_key_split(key, t->n_partition, parts) < 0)
        return hex_text(a, "0x", key);
    char *text = arena_strdup(a, "");
    for (unsigned i = 0; i < t->n_partition; i++) {
        const type *of = t->partition_columns[i].type;
        bool good = type_validate(of, parts[i], NULL) == 0;
        text =
            arena_printf(a, "%s%s%s", text, i ? ":" : "",
                         good ? type_to_text(a, of, parts[i], false) : hex_text(a, "0x", parts[i]));
    }
    return text;
}

void tool_print_line(FILE *to, const char *format, ...)
{
    arena a;
    buf shown = {0};
    va_list arguments;
    arena_init(&a, 1024);
    va_start(arguments, format);
    unicode_put_printable(&shown, bytes_str(arena_vprintf(&a, format, arguments)), "");
    va_end(arguments);
    buf_u8(&shown, '\n');
    fwrite(shown.p, 1, shown.n, to);
    buf_done(&shown);
    arena_done(&a);
}
