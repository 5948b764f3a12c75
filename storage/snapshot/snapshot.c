/* snapshot.c: see snapshot.h. */
#include "storage/snapshot/snapshot.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "model/type/calendar.h"
#include "storage/files/new_file.h"
#include "storage/files/publish.h"
#include "storage/files/spare.h"
#include "storage/files/unopened.h"
#include "storage/flush/flush.h"
#include "storage/snapshot/snapshot_internal.h"

enum { TAG_MAX = 250 };

struct snapshots *snapshots_new(bool backups)
{
    struct snapshots *x = xzalloc(sizeof *x);
    co_mutex_init(&x->lock);
    x->backups = backups;
    return x;
}

struct snapshots *snapshots_free(struct snapshots *x)
{
    must(!x->lock.held);
    vec_done(&x->spaces);
    vec_done(&x->held);
    free(x);
    return NULL;
}

bool snapshot_is_unfinished(const char *name)
{
    size_t n = strlen(name), tail = sizeof SNAPSHOT_UNFINISHED - 1;
    return n > tail && strcmp(name + n - tail, SNAPSHOT_UNFINISHED) == 0;
}

int snapshot_check_tag(const char *tag, err_info *err)
{
    size_t n = strlen(tag);
    if (n == 0 || n > TAG_MAX || tag[0] == '.' || strchr(tag, '/') || snapshot_is_unfinished(tag))
        return err_set(err, ERR_INVALID,
                       "\"%s\" is not a valid snapshot name: use 1 to %d bytes without '/', a "
                       "leading '.' or a trailing \".tmp\"",
                       tag, TAG_MAX);
    return 0;
}

/* ---- taking ---- */

typedef struct take_job {
    storage *storage;
    table_version *version;
    const char *directory; /* of the table, absolute */
    const char *tag, *schema_cql;
    int64_t now_ms, expires_ms;
} take_job;

static int link_files(const table_version *v, const char *into, err_info *err)
{
    int r = 0;
    for (unsigned i = 0; i < v->n_sstables && r == 0; i++) {
        const char *path = sstable_path(v->sstables[i]);
        autofree char *to = xprintf("%s%s", into, strrchr(path, '/'));
        r = sstable_link(v->sstables[i], to, err);
    }
    return r;
}

/* Names in it are digits and ours, so nothing needs escaping. */
static void put_manifest(buf *b, const table_version *v, int64_t now_ms, int64_t expires_ms)
{
    buf_str(b, "{\"files\":[");
    for (unsigned i = 0; i < v->n_sstables; i++)
        buf_printf(b, "%s\"%" PRIu64 "-Data.ldb\"", i ? "," : "",
                   sstable_generation(v->sstables[i]));
    buf_str(b, "],\"created_at\":\"");
    instant_print(b, now_ms * 1000);
    buf_str(b, expires_ms ? "\",\"expires_at\":\"" : "\",\"expires_at\":null");
    if (expires_ms)
        instant_print(b, expires_ms * 1000);
    buf_str(b, expires_ms ? "\"}\n" : "}\n");
}

static int write_about(env *e, const take_job *j, const char *into, err_info *err)
{
    autofree char *manifest = xprintf("%s/" SNAPSHOT_MANIFEST, into);
    autofree char *schema = xprintf("%s/" SNAPSHOT_SCHEMA, into);
    buf text = {0};
    put_manifest(&text, j->version, j->now_ms, j->expires_ms);
    int r = env_write_new(e, manifest, buf_view(&text), err);
    buf_done(&text);
    if (r == 0 && j->schema_cql)
        r = env_write_new(e, schema, bytes_str(j->schema_cql), err);
    return r;
}

static int snapshot_fill(const take_job *j, const char *into, err_info *err)
{
    env *e = j->storage->env;
    int r = env_mkdirs(e, into, err);
    if (r == 0)
        r = link_files(j->version, into, err);
    if (r == 0)
        r = write_about(e, j, into, err);
    return r == 0 ? env_sync_dir(e, into, err) : r;
}

static int do_take_snapshot(void *arg, err_info *err)
{
    take_job *j = arg;
    env *e = j->storage->env;
    autofree char *snapshots = xprintf("%s/%s", j->directory, SNAPSHOT_DIRECTORY);
    autofree char *path = xprintf("%s/%s", snapshots, j->tag);
    autofree char *tmp = xprintf("%s%s", path, SNAPSHOT_UNFINISHED);
    if (env_exists(e, path))
        return err_set(err, ERR_EXISTS, "Snapshot %s already exists.", j->tag);
    int r = env_remove_tree(e, tmp, err);
    if (r == 0)
        r = snapshot_fill(j, tmp, err);
    if (r == 0)
        r = env_rename(e, tmp, path, err);
    if (r == 0)
        r = new_file_sync_upwards(j->storage, snapshots, err);
    else
        env_remove_tree(e, tmp, NULL);
    return r;
}

/* References the table's files, and pins them until snapshot_release. */
static table_version *hold_files(storage *s, storage_table *t)
{
    table_version *v = table_files_ref(t);
    for (unsigned i = 0; i < v->n_sstables; i++)
        sstable_garbage(v->sstables[i])->holds++;
    vec_push(&s->snapshots->held, v);
    return v;
}

/* Links the table's current files. They count as pinned before the links exist. */
static int take_version(storage *s, storage_table *t, const char *tag, int64_t expires_ms,
                        err_info *err)
{
    arena a;
    arena_init(&a, 4096);
    publish_name_directory(s, t);
    take_job j = {
        .storage = s,
        .version = hold_files(s, t),
        .directory = arena_printf(&a, "%s/%s", s->o.data_dir, t->directory),
        .tag = tag,
        .schema_cql = s->o.schema_of ? s->o.schema_of(s->o.name_arg, &t->id, &a) : NULL,
        .now_ms = env_now_us(s->env) / 1000,
        .expires_ms = expires_ms,
    };
    co_lock(s->env, &s->snapshots->lock);
    spare_give(s);
    unsigned tries = 0;
    int r;
    do
        r = env_offload_job(s->env, POOL_LONG, do_take_snapshot, &j, err);
    while (r == ERR_NO_SPACE && spare_try_again(s, &tries));
    co_unlock(s->env, &s->snapshots->lock);
    s->snapshots->changes++;
    snapshot_release(s, j.version);
    arena_done(&a);
    return r;
}

int snapshot_take(storage *s, const uuid *table, const char *tag, bool flush, err_info *err)
{
    return snapshot_take_with(s, table, &(snapshot_options){tag, flush}, err);
}

int snapshot_take_with(storage *s, const uuid *table, const snapshot_options *o, err_info *err)
{
    must_be_home(s);
    storage_table *t = table_get(s, table);
    TABLE_HOLD(t, s->env);
    int r = snapshot_check_tag(o->tag, err);
    if (r == 0 && o->flush)
        r = flush_table(s, t, err);
    if (r == 0)
        r = take_version(s, t, o->tag, o->expires_ms, err);
    snapshot_note_expiry(s->snapshots, o->expires_ms);
    snapshot_start_expiry(s);
    return r;
}

struct snapshot_cut {
    storage *storage;
    storage_table *table;
    bool is_switched, has_ended;
    co_event changed;
    table_version *held;
    int result;
    err_info err;
};

static void note_switch(void *arg)
{
    snapshot_cut *c = arg;
    c->is_switched = true;
    co_signal(c->storage->env, &c->changed);
}

static void hold_cut(void *arg)
{
    snapshot_cut *c = arg;
    c->held = hold_files(c->storage, c->table);
}

static void co_fn flush_cut(void *arg)
{
    snapshot_cut *c = arg;
    storage *s = c->storage;
    const flush_observer observer = {note_switch, hold_cut, c};
    TABLE_HOLD(c->table, s->env);
    c->result = c->table ? flush_observed(s, c->table, &observer, &c->err) : 0;
    c->has_ended = true;
    co_signal(s->env, &c->changed);
}

snapshot_cut *snapshot_cut_begin(storage *s, const uuid *table)
{
    must_be_home(s);
    snapshot_cut *c = xzalloc(sizeof *c);
    *c = (snapshot_cut){s, table_find(s, table)};
    co_event_init(&c->changed);
    background_spawn(&s->tasks, flush_cut, c);
    while (!c->is_switched && !c->has_ended)
        co_wait(s->env, &c->changed, NO_DEADLINE);
    return c;
}

int snapshot_hold(snapshot_cut *c, table_version **held, err_info *err)
{
    while (!c->has_ended)
        co_wait(c->storage->env, &c->changed, NO_DEADLINE);
    if (*held)
        snapshot_release(c->storage, *held);
    *held = c->held;
    const int r = c->result;
    if (r < 0 && err)
        *err = c->err;
    free(c);
    return r;
}

void co_fn snapshot_release(storage *s, table_version *v)
{
    struct snapshots *x = s->snapshots;
    size_t at = x->held.n - 1;
    while (x->held.p[at] != v)
        at--;
    x->held.p[at] = x->held.p[--x->held.n];
    for (unsigned i = 0; i < v->n_sstables; i++)
        sstable_garbage(v->sstables[i])->holds--;
    table_version_release(s, v);
}

void snapshot_note_link(storage *s)
{
    s->snapshots->changes++;
}

uint64_t snapshot_count_changes(const storage *s)
{
    return s->snapshots->changes;
}

uint64_t snapshot_held_bytes(const storage *s)
{
    uint64_t sum = 0;
    for (size_t k = 0; k < s->snapshots->held.n; k++) {
        const table_version *v = s->snapshots->held.p[k];
        for (unsigned i = 0; i < v->n_sstables; i++)
            sum += sstable_is_obsolete(v->sstables[i]) ? sstable_disk_bytes(v->sstables[i]) : 0;
    }
    return sum;
}

typedef struct path_check {
    env *env;
    const char *path;
    bool exists;
} path_check;

static void check_path(void *arg)
{
    path_check *c = arg;
    c->exists = env_exists(c->env, c->path);
}

bool snapshot_exists(storage *s, const uuid *table, const char *tag)
{
    must_be(s, STORAGE_MAGIC);
    storage_table *t = table_find(s, table);
    if (!t || !t->directory || snapshot_check_tag(tag, NULL) < 0)
        return false;
    autofree char *path =
        xprintf("%s/%s/%s/%s", s->o.data_dir, t->directory, SNAPSHOT_DIRECTORY, tag);
    path_check c = {s->env, path};
    env_offload(s->env, POOL_IO, check_path, &c);
    return c.exists;
}

/* ---- backups ---- */

static int link_backup(storage *s, const sstable *x, err_info *err)
{
    const char *path = sstable_path(x), *name = strrchr(path, '/');
    autofree char *backups = xprintf("%.*s/%s", (int)(name - path), path, BACKUPS_DIRECTORY);
    autofree char *to = xprintf("%s%s", backups, name);
    int r = env_mkdirs(s->env, backups, err);
    if (r == 0)
        r = sstable_link(x, to, err);
    return r == 0 ? new_file_sync_upwards(s, backups, err) : r;
}

void snapshot_set_backups(storage *s, bool on)
{
    atomic_store(&s->snapshots->backups, on);
}

bool snapshot_has_backups(const storage *s)
{
    return atomic_load(&s->snapshots->backups);
}

void snapshot_back_up(storage *s, const sstable *x)
{
    must_be(s, STORAGE_MAGIC);
    err_info err = {0};
    if (snapshot_has_backups(s) && link_backup(s, x, &err) < 0)
        log_error(s->env->log, "%s has no incremental backup: %s", sstable_path(x), err.text);
}

/* ---- at start ---- */

typedef struct search {
    env *env;
    const char *path;
    uint64_t greatest;
    struct snapshots *snapshots;
} search;

static void note_generation(void *arg, const char *name)
{
    search *x = arg;
    uint64_t generation;
    if (sstable_name_parse(name, &generation) && generation > x->greatest)
        x->greatest = generation;
}

static void sweep_snapshot(void *arg, const char *tag)
{
    search *x = arg;
    autofree char *path = xprintf("%s/%s", x->path, tag);
    if (!snapshot_is_unfinished(tag)) {
        env_list(x->env, path, note_generation, x, NULL);
        snapshot_note_expiry(x->snapshots, snapshot_expiry_ms(x->env, path));
        return;
    }
    log_info(x->env->log, "Removing %s, an unfinished snapshot", path);
    env_remove_tree(x->env, path, NULL);
}

uint64_t snapshot_sweep(storage *s, const char *table_directory)
{
    env *e = s->env;
    static const char *const others[] = {BACKUPS_DIRECTORY, UNOPENED_DIRECTORY};
    autofree char *snapshots = xprintf("%s/%s", table_directory, SNAPSHOT_DIRECTORY);
    search x = {.env = e, .path = snapshots, .snapshots = s->snapshots};
    for (size_t i = 0; i < ARRAY_LEN(others); i++) {
        autofree char *path = xprintf("%s/%s", table_directory, others[i]);
        env_list(e, path, note_generation, &x, NULL);
    }
    env_list(e, snapshots, sweep_snapshot, &x, NULL);
    return x.greatest;
}
