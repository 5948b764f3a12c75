/* snapshot_list.c: all snapshots of a node: what they take, and their end. See snapshot.h. */
#include <stdio.h>

#include "base/hex.h"
#include "base/must.h"
#include "model/type/calendar.h"
#include "storage/flush/space.h"
#include "storage/snapshot/snapshot_internal.h"
#include "storage/table/table.h"

enum { ID_SUFFIX = 33, MANIFEST_MAX = 64 << 20, EXPIRY_RETRY_MS = 60000 };

/* ---- walking all: <data>/<keyspace>/<table>-<id>/snapshots/<tag> ---- */

typedef struct walk {
    env *env;
    const char *names[4]; /* data directory, keyspace, table's directory, "snapshots" */
    unsigned depth;
    const char *directory; /* that is listed in each table's directory */
    void (*fn)(void *arg, const struct walk *w, const char *tag);
    void *arg;
} walk;

static const char *walk_path(const walk *w, arena *a)
{
    const char *path = w->names[0];
    for (unsigned i = 1; i <= w->depth; i++)
        path = arena_printf(a, "%s/%s", path, w->names[i]);
    return path;
}

static const char *parent_of(const char *path, arena *a)
{
    return arena_str(a, bytes_of(path, (size_t)(strrchr(path, '/') - path)));
}

static void walk_below(walk *w);

static void walk_name(void *arg, const char *name)
{
    walk *w = arg;
    if (w->depth == 3) {
        if (!snapshot_is_unfinished(name))
            w->fn(w->arg, w, name);
        return;
    }
    if (w->depth == 2 && strcmp(name, w->directory) != 0)
        return;
    w->names[++w->depth] = name;
    walk_below(w);
    w->depth--;
}

static void walk_below(walk *w)
{
    arena a;
    arena_init(&a, 256);
    env_list(w->env, walk_path(w, &a), walk_name, w, NULL); /* a file among them is none of ours */
    arena_done(&a);
}

static void walk_all(storage *s, void (*fn)(void *arg, const walk *w, const char *tag), void *arg)
{
    walk w = {.env = s->env,
              .names = {s->o.data_dir},
              .directory = SNAPSHOT_DIRECTORY,
              .fn = fn,
              .arg = arg};
    walk_below(&w);
}

/* ---- listing ---- */

typedef struct list_job {
    storage *storage;
    arena *arena;
    vec(snapshot_info) found;
} list_job;

typedef struct measure {
    env *env;
    const char *path, *table_path;
    snapshot_info *of;
} measure;

static uint64_t snapshot_size_of(env *e, const char *path)
{
    uint64_t size = 0;
    file *f;
    if (env_open(e, path, FILE_READ, &f, NULL) < 0)
        return 0;
    file_size(f, &size, NULL);
    file_close(f);
    return size;
}

static void measure_file(void *arg, const char *name)
{
    measure *m = arg;
    autofree char *path = xprintf("%s/%s", m->path, name);
    autofree char *own = xprintf("%s/%s", m->table_path, name);
    uint64_t size = snapshot_size_of(m->env, path), generation;
    m->of->bytes += size;
    if (sstable_name_parse(name, &generation) && !env_exists(m->env, own))
        m->of->true_bytes += size;
}

/* A time in a manifest.json of any layout, by its key in double quotes. 0: it has none. */
static int64_t read_time_ms(env *e, const char *directory, const char *key, int64_t unreadable_ms)
{
    autofree char *path = xprintf("%s/" SNAPSHOT_MANIFEST, directory);
    arena a;
    bytes text;
    int64_t ms = 0;
    arena_init(&a, 4096);
    int r = env_read_file(e, path, MANIFEST_MAX, &a, &text, NULL);
    const char *at = r == 0 ? strstr(arena_str(&a, text), key) : NULL;
    if (at) {
        at += strlen(key);
        at += strspn(at, " \t\r\n:");
    }
    bool found = at && *at == '"' && timestamp_parse(bytes_of(at + 1, strcspn(at + 1, "\"")), &ms);
    arena_done(&a);
    return found ? ms : r == ERR_IO || r == ERR_NO_SPACE ? unreadable_ms : 0;
}

static int64_t snapshot_time_ms(env *e, const char *directory, const char *key)
{
    return read_time_ms(e, directory, key, 0);
}

int64_t snapshot_expiry_ms(env *e, const char *directory)
{
    return read_time_ms(e, directory, SNAPSHOT_EXPIRES, env_now_us(e) / 1000 + EXPIRY_RETRY_MS);
}

bool snapshot_read_files(env *e, const char *directory, generation_list *list)
{
    autofree char *path = xprintf("%s/" SNAPSHOT_MANIFEST, directory);
    arena a;
    bytes text;
    arena_init(&a, 4096);
    int r = env_read_file(e, path, MANIFEST_MAX, &a, &text, NULL);
    char *names = r == 0 ? strstr(arena_str(&a, text), "\"files\"") : NULL;
    char *end = names ? strchr(names, ']') : NULL;
    if (end) {
        uint64_t generation;
        *end = 0;
        for (char *word; (word = strtok_r(names, "\"", &names));)
            if (sstable_name_parse(word, &generation))
                vec_push(list, generation);
    }
    bool found = end != NULL;
    arena_done(&a);
    return found;
}

static void list_one(void *arg, const walk *w, const char *tag)
{
    list_job *j = arg;
    arena a;
    arena_init(&a, 4096);
    const char *snapshots = walk_path(w, &a), *directory = w->names[2];
    size_t n = strlen(directory);
    snapshot_info x = {
        .keyspace = arena_strdup(j->arena, w->names[1]),
        .table = arena_str(j->arena, bytes_of(directory, n > ID_SUFFIX ? n - ID_SUFFIX : n)),
        .tag = arena_strdup(j->arena, tag),
    };
    measure m = {w->env, arena_printf(&a, "%s/%s", snapshots, tag), parent_of(snapshots, &a), &x};
    int r = env_list(w->env, m.path, measure_file, &m, NULL);
    x.created_ms = snapshot_time_ms(w->env, m.path, SNAPSHOT_CREATED);
    x.expires_ms = snapshot_time_ms(w->env, m.path, SNAPSHOT_EXPIRES);
    if (r == 0) /* else a file, or it was cleared meanwhile */
        vec_push(&j->found, x);
    arena_done(&a);
}

static int snapshot_by_name(const void *p, const void *q)
{
    const snapshot_info *a = p, *b = q;
    int c = strcmp(a->tag, b->tag);
    if (c == 0)
        c = strcmp(a->keyspace, b->keyspace);
    return c ? c : strcmp(a->table, b->table);
}

static void do_list_snapshots(void *arg)
{
    list_job *j = arg;
    walk_all(j->storage, list_one, j);
    if (j->found.n)
        qsort(j->found.p, j->found.n, sizeof *j->found.p, snapshot_by_name);
}

void snapshot_list(storage *s, arena *a, snapshot_info **ret, size_t *ret_n)
{
    must_be_home(s);
    list_job j = {.storage = s, .arena = a};
    env_offload(s->env, POOL_LONG, do_list_snapshots, &j);
    *ret = arena_array(a, snapshot_info, j.found.n + 1);
    *ret_n = j.found.n;
    if (j.found.n)
        memcpy(*ret, j.found.p, j.found.n * sizeof **ret);
    vec_done(&j.found);
}

/* ---- space ---- */

enum { SLOW_MEASUREMENT_US = 100000, MEASUREMENT_REUSE = 50 };

typedef struct space_job {
    storage *storage;
    table_spaces spaces; /* the last is the table being walked */
    arena arena;         /* of that table: */
    map seen;            /* names of SSTables */
    const char *path, *table_path;
    uint64_t incremental_bytes;
} space_job;

static void add_file_space(void *arg, const char *name)
{
    space_job *j = arg;
    env *e = j->storage->env;
    uint64_t generation;
    if (!sstable_name_parse(name, &generation) || map_get(&j->seen, bytes_str(name)))
        return;
    map_put(&j->seen, arena_copy(&j->arena, bytes_str(name)), j);
    if (!env_exists(e, arena_printf(&j->arena, "%s/%s", j->table_path, name)))
        j->spaces.p[j->spaces.n - 1].bytes +=
            snapshot_size_of(e, arena_printf(&j->arena, "%s/%s", j->path, name));
}

static void add_snapshot_space(void *arg, const walk *w, const char *tag)
{
    space_job *j = arg;
    table_space space = {0};
    size_t n = strlen(w->names[2]);
    snprintf(space.id, sizeof space.id, "%s",
             w->names[2] + (n > ID_SUFFIX ? n - ID_SUFFIX + 1 : n));
    if (!j->spaces.n || strcmp(j->spaces.p[j->spaces.n - 1].id, space.id)) {
        vec_push(&j->spaces, space);
        arena_reset(&j->arena);
        j->seen = (map){.arena = &j->arena};
    }
    const char *snapshots = walk_path(w, &j->arena);
    j->path = arena_printf(&j->arena, "%s/%s", snapshots, tag);
    j->table_path = parent_of(snapshots, &j->arena);
    env_list(w->env, j->path, add_file_space, j, NULL);
}

static void add_incremental_space(void *arg, const walk *w, const char *name)
{
    space_job *j = arg;
    arena_reset(&j->arena);
    const char *backups = walk_path(w, &j->arena);
    if (!env_exists(w->env, arena_printf(&j->arena, "%s/%s", parent_of(backups, &j->arena), name)))
        j->incremental_bytes +=
            snapshot_size_of(w->env, arena_printf(&j->arena, "%s/%s", backups, name));
}

static void do_measure_space(void *arg)
{
    space_job *j = arg;
    arena_init(&j->arena, 4096);
    walk_all(j->storage, add_snapshot_space, j);
    walk_below(&(walk){.env = j->storage->env,
                       .names = {j->storage->o.data_dir},
                       .directory = BACKUPS_DIRECTORY,
                       .fn = add_incremental_space,
                       .arg = j});
    arena_done(&j->arena);
}

void co_fn snapshot_measure_space(storage *s)
{
    must_be_home(s);
    struct snapshots *x = s->snapshots;
    space_job j = {.storage = s};
    int64_t began_us = env_mono_us(s->env);
    if (began_us < x->spaces_valid_until_us)
        return;
    x->spaces_valid_until_us = NO_DEADLINE; /* meanwhile, others get the last result */
    env_offload(s->env, POOL_IO, do_measure_space, &j);
    int64_t took_us = env_mono_us(s->env) - began_us;
    x->spaces_valid_until_us =
        took_us > SLOW_MEASUREMENT_US ? began_us + MEASUREMENT_REUSE * took_us : 0;
    vec_done(&x->spaces);
    x->spaces = j.spaces;
    x->incremental_bytes = j.incremental_bytes;
}

uint64_t snapshot_incremental_bytes(const storage *s)
{
    return s->snapshots->incremental_bytes;
}

uint64_t snapshot_space_bytes(const storage *s, const uuid *table)
{
    const table_spaces *all = &s->snapshots->spaces;
    char id[ID_SUFFIX] = "";
    uint64_t sum = 0;
    if (table)
        hex_format(uuid_bytes(table), id);
    for (size_t i = 0; i < all->n; i++)
        sum += !table || !strcmp(all->p[i].id, id) ? all->p[i].bytes : 0;
    return sum;
}

/* ---- clearing ---- */

/* Takes a snapshot's name away in one step, then its content. */
static int remove_snapshot(env *e, const char *snapshots, const char *tag, err_info *err)
{
    autofree char *path = xprintf("%s/%s", snapshots, tag);
    autofree char *gone = xprintf("%s%s", path, SNAPSHOT_UNFINISHED);
    int r = env_remove_tree(e, gone, err);
    if (r == 0)
        r = env_rename(e, path, gone, err);
    if (r == 0)
        r = env_sync_dir(e, snapshots, err);
    return r == 0 ? env_remove_tree(e, gone, err) : r;
}

typedef struct clear_job {
    storage *storage;
    const char *keyspace, *tag;
    int64_t created_before_ms; /* 0: at any time */
    int64_t expired_by_ms;     /* 0: whether they have expired or not */
    int64_t next_expiry_ms;    /* of those that are kept for this reason */
    int result;
    err_info *err;
} clear_job;

static int64_t earlier(int64_t a_ms, int64_t b_ms)
{
    return !a_ms || (b_ms && b_ms < a_ms) ? b_ms : a_ms;
}

static bool has_expired(clear_job *j, const char *snapshots, const char *tag)
{
    env *e = j->storage->env;
    autofree char *path = xprintf("%s/%s", snapshots, tag);
    int64_t ms = snapshot_expiry_ms(e, path);
    bool expired = ms && ms <= j->expired_by_ms;
    if (expired)
        log_info(e->log, "Removing the expired snapshot %s", path);
    else
        j->next_expiry_ms = earlier(j->next_expiry_ms, ms);
    return expired;
}

static bool is_old_enough(const clear_job *j, const char *snapshots, const char *tag)
{
    autofree char *path = xprintf("%s/%s", snapshots, tag);
    int64_t ms = snapshot_time_ms(j->storage->env, path, SNAPSHOT_CREATED);
    return ms && ms < j->created_before_ms;
}

static void clear_one(void *arg, const walk *w, const char *tag)
{
    clear_job *j = arg;
    if (j->result < 0 || (j->keyspace && strcmp(j->keyspace, w->names[1]) != 0) ||
        (j->tag && strcmp(j->tag, tag) != 0))
        return;
    arena a;
    arena_init(&a, 256);
    const char *snapshots = walk_path(w, &a);
    if (j->created_before_ms ? is_old_enough(j, snapshots, tag)
                             : !j->expired_by_ms || has_expired(j, snapshots, tag)) {
        j->result = remove_snapshot(w->env, snapshots, tag, j->err);
        env_rmdir(w->env, snapshots, NULL);                /* once it is empty */
        env_rmdir(w->env, parent_of(snapshots, &a), NULL); /* one in use has its marker */
    }
    arena_done(&a);
}

static int do_clear(void *arg, err_info *err)
{
    clear_job *j = arg;
    j->err = err;
    walk_all(j->storage, clear_one, j);
    return j->result;
}

static int co_fn run_clear(storage *s, clear_job *j, err_info *err)
{
    co_lock(s->env, &s->snapshots->lock);
    int r = env_offload_job(s->env, POOL_LONG, do_clear, j, err);
    co_unlock(s->env, &s->snapshots->lock);
    s->snapshots->changes++;
    space_measure(s);
    space_try_again(s);
    return r;
}

int snapshot_clear(storage *s, const char *keyspace, const char *tag, err_info *err)
{
    must_be_home(s);
    int r = tag ? snapshot_check_tag(tag, err) : 0;
    if (r < 0)
        return r;
    clear_job j = {.storage = s, .keyspace = keyspace, .tag = tag};
    return run_clear(s, &j, err);
}

int snapshot_clear_before(storage *s, const char *keyspace, int64_t created_ms, err_info *err)
{
    must_be_home(s);
    clear_job j = {.storage = s, .keyspace = keyspace, .created_before_ms = created_ms};
    return created_ms > 0 ? run_clear(s, &j, err) : 0;
}

/* ---- expiry ---- */

void snapshot_note_expiry(struct snapshots *x, int64_t expires_ms)
{
    x->next_expiry_ms = earlier(x->next_expiry_ms, expires_ms);
}

/* Removes snapshots as they expire, until none has an expiry time or the storage stops. */
static void co_fn expire(void *arg)
{
    storage *s = arg;
    struct snapshots *x = s->snapshots;
    while (x->next_expiry_ms && !background_is_stopping(&s->tasks)) {
        clear_job j = {.storage = s, .expired_by_ms = env_now_us(s->env) / 1000};
        if (j.expired_by_ms < x->next_expiry_ms) {
            background_await(&s->tasks, NO_DEADLINE);
            continue;
        }
        x->next_expiry_ms = 0;
        err_info why;
        int r = run_clear(s, &j, &why);
        snapshot_note_expiry(x, j.next_expiry_ms);
        if (r < 0) {
            log_warn(s->env->log, "Failed to remove an expired snapshot: %s", why.text);
            snapshot_note_expiry(x, j.expired_by_ms + EXPIRY_RETRY_MS);
        }
    }
    x->expiring = false;
}

void snapshot_start_expiry(storage *s)
{
    if (s->snapshots->expiring || !s->snapshots->next_expiry_ms)
        return;
    s->snapshots->expiring = true;
    background_spawn(&s->tasks, expire, s);
}
