/* unopened.c: see unopened.h. */
#include "storage/files/unopened.h"

#include "base/vec.h"
#include "storage/files/files.h"
#include "storage/files/new_file.h"
#include "storage/files/publish.h"

typedef struct unopened_file {
    manifest_file file;
    int code;
    char *why;
} unopened_file;

/* A table has it from the start on, if any of its files could not be opened. */
struct unopened_files {
    pthread_mutex_t lock; /* only worker 0 changes the list, others look at it */
    vec(unopened_file) files;
    atomic_uint n; /* of these */
};

void unopened_free(storage_table *t)
{
    struct unopened_files *u = t->unopened;
    if (!u)
        return;
    for (size_t i = 0; i < u->files.n; i++)
        free(u->files.p[i].why);
    vec_done(&u->files);
    pthread_mutex_destroy(&u->lock);
    free(u);
    t->unopened = NULL;
}

static void unopened_forget(struct unopened_files *u, size_t i)
{
    must(i < u->files.n);
    pthread_mutex_lock(&u->lock);
    free(u->files.p[i].why);
    u->files.p[i] = u->files.p[--u->files.n];
    atomic_store(&u->n, (unsigned)u->files.n);
    pthread_mutex_unlock(&u->lock);
}

static void unopened_remember(storage_table *t, unopened_file x)
{
    struct unopened_files *u = t->unopened;
    if (!u) {
        u = t->unopened = xzalloc(sizeof *u);
        pthread_mutex_init(&u->lock, NULL);
    }
    vec_push(&u->files, x);
    atomic_store(&u->n, (unsigned)u->files.n);
}

bool unopened_are_tolerated(const storage *s)
{
    return s->o.disk_failure == POLICY_BEST_EFFORT || s->o.disk_failure == POLICY_IGNORE;
}

int unopened_add(storage *s, storage_table *t, manifest_file f, const err_info *why, err_info *err)
{
    must(!s->log && why->code < 0); /* nobody else sees the table yet */
    if (!unopened_are_tolerated(s) && !(s->o.opens_without_corrupt && why->code == ERR_CORRUPT)) {
        if (err)
            *err = *why;
        return why->code;
    }
    log_error(s->env->log, "%s: %s",
              unopened_are_tolerated(s)
                  ? "Starting without an SSTable; reads of its table will fail on this node"
                  : "An SSTable cannot be opened",
              why->text);
    unopened_remember(t, (unopened_file){.file = f, .code = why->code, .why = xstrdup(why->text)});
    return 0;
}

unsigned unopened_count(const storage_table *t)
{
    return t->unopened ? atomic_load_explicit(&t->unopened->n, memory_order_relaxed) : 0;
}

bool unopened_any(const storage_table *t)
{
    return unopened_count(t) > 0;
}

bool unopened_are_corrupt(const storage_table *t)
{
    for (size_t i = 0; i < unopened_count(t); i++)
        if (t->unopened->files.p[i].code != ERR_CORRUPT)
            return false;
    return unopened_any(t);
}

int unopened_check(const storage *s, storage_table *t, err_info *err)
{
    struct unopened_files *u = t->unopened;
    int r = 0;
    if (!unopened_any(t))
        return 0;
    pthread_mutex_lock(&u->lock);
    for (size_t i = 0; i < u->files.n && r == 0; i++) {
        const unopened_file *x = &u->files.p[i];
        if (x->code != ERR_IO)
            r = err_set(err, ERR_CORRUPT, "%s", x->why);
        else if (s->o.disk_failure != POLICY_BEST_EFFORT)
            r = err_set(err, ERR_IO, "%s", x->why);
    }
    pthread_mutex_unlock(&u->lock);
    return r;
}

/* ---- tried again ---- */

static size_t unopened_find(const struct unopened_files *u, uint64_t generation)
{
    size_t i = 0;
    while (i < u->files.n && u->files.p[i].file.generation != generation)
        i++;
    return i;
}

static int unopened_retry_one(storage *s, storage_table *t, manifest_file f, err_info *err)
{
    autofree char *path = sstable_path_of(s->o.data_dir, t->directory, f.generation);
    sstable *x;
    int r = files_open(s, path, f.generation, &x, err);
    if (r < 0)
        return r;
    size_t i =
        unopened_find(t->unopened, f.generation); /* unless the table was emptied meanwhile */
    if (i < t->unopened->files.n) {
        sstable_set_level(x, f.level);
        sstable_set_origin(x, (sstable_origin){f.run, f.round});
        publish_version(t, &(file_change){.fresh = &x, .n_fresh = 1});
        unopened_forget(t->unopened, i);
        log_info(s->env->log, "%s can be opened again", path);
    }
    sstable_unref(x);
    return 0;
}

unsigned unopened_retry(storage *s, storage_table *t, arena *a, const char ***ret)
{
    must_be_home(s);
    unsigned n = unopened_count(t), left = 0;
    manifest_file *files = arena_array(a, manifest_file, n + 1);
    *ret = NULL;
    for (unsigned i = 0; i < n; i++)
        files[i] = t->unopened->files.p[i].file;
    for (unsigned i = 0; i < n; i++) {
        err_info why = {0};
        if (unopened_retry_one(s, t, files[i], &why) == 0)
            continue;
        *ret = arena_grow(a, *ret, left, sizeof **ret);
        (*ret)[left++] = arena_strdup(a, why.text);
    }
    return left;
}

/* ---- given up ---- */

int unopened_keep_damaged(storage *s, const char *path, err_info *err)
{
    env *e = s->env;
    const char *name = strrchr(path, '/');
    autofree char *dir = xprintf("%.*s/" UNOPENED_DIRECTORY, (int)(name - path), path);
    autofree char *to = xprintf("%s%s", dir, name);
    int r = env_mkdirs(e, dir, err);
    if (r == 0 && !env_exists(e, to)) /* an earlier run was cut short */
        r = env_link(e, path, to, err);
    return r == 0 ? new_file_sync_upwards(s, dir, err) : r;
}

typedef struct keep_job {
    storage *storage;
    const char *path;
} keep_job;

static int do_keep(void *arg, err_info *err)
{
    keep_job *j = arg;
    return unopened_keep_damaged(j->storage, j->path, err);
}

static int put_aside(storage *s, storage_table *t, uint64_t generation, err_info *err)
{
    autofree char *path = sstable_path_of(s->o.data_dir, t->directory, generation);
    keep_job j = {.storage = s, .path = path};
    buf edits = {0};
    int r = env_exists(s->env, path) ? env_offload_job(s->env, POOL_IO, do_keep, &j, err) : 0;
    if (r < 0)
        return r;
    manifest_edit_remove(&edits, &t->id, generation);
    r = publish_edits(s, &edits, err);
    buf_done(&edits);
    if (r < 0)
        return r;
    sstable_unlink(s->env, path);
    log_warn(s->env->log, "%s cannot be opened and was removed from its table", path);
    return 0;
}

int unopened_put_aside(storage *s, storage_table *t, unsigned *ret_n, err_info *err)
{
    must_be_home(s);
    int r = 0;
    while (r == 0 && unopened_any(t)) {
        r = put_aside(s, t, t->unopened->files.p[0].file.generation, err);
        if (r == 0) {
            unopened_forget(t->unopened, 0);
            (*ret_n)++;
        }
    }
    return r;
}

void unopened_edit_removed(const storage_table *t, buf *edits)
{
    for (size_t i = 0; i < unopened_count(t); i++)
        manifest_edit_remove(edits, &t->id, t->unopened->files.p[i].file.generation);
}

void unopened_remove(storage *s, storage_table *t)
{
    must_be_home(s);
    while (unopened_any(t)) {
        autofree char *path =
            sstable_path_of(s->o.data_dir, t->directory, t->unopened->files.p[0].file.generation);
        sstable_unlink(s->env, path);
        unopened_forget(t->unopened, 0);
    }
}
