/* import.c: see import.h. */
#include "storage/maintenance/import.h"

#include <inttypes.h>

#include "storage/attached/attached.h"
#include "storage/compaction/compaction.h"
#include "storage/files/file_list.h"
#include "storage/files/files.h"
#include "storage/files/folder.h"
#include "storage/files/new_file.h"
#include "storage/files/publish.h"
#include "storage/flush/flush.h"
#include "storage/flush/pressure.h"
#include "storage/flush/space.h"
#include "storage/maintenance/staging.h"
#include "storage/restore/restore.h"
#include "storage/snapshot/snapshot.h"

enum { COPY_BUFFER = 1 << 20, SCHEMA_MAX = 16 << 20 };

typedef struct load_job {
    storage *storage;
    storage_table *table;
    const import_options *options;
    const char *from, *to; /* directories */
    arena *arena;
    unsigned n;
    const char **names; /* in it */
    bytes schema_cql;   /* that lies beside them; or null */
    sstable **fresh;    /* n of them, or those that are there so far */
    unsigned n_fresh;
    bool named; /* they are, or may be, part of the table */
    int result; /* of the job under way */
    err_info err;
} load_job;

static const char *import_path_of(const load_job *x, unsigned i)
{
    return arena_printf(x->arena, "%s/%s", x->from, x->names[i]);
}

static int run_job(load_job *x, void (*job)(void *arg), err_info *err)
{
    env_offload(x->storage->env, POOL_LONG, job, x);
    if (x->result < 0 && err)
        *err = x->err;
    return x->result;
}

/* ---- which ---- */

static void refuse_foreign(load_job *x, const char *directory, const char *name)
{
    const char *loader = x->options->loader ? x->options->loader : "sstableloader -d HOST";
    buf quoted = {0};
    for (const char *p = directory; *p; p++)
        buf_bytes(&quoted, *p == '\'' ? BYTES_LIT("'\\''") : bytes_of(p, 1));
    x->result = err_set(&x->err, ERR_INVALID,
                        "%s is an SSTable of Apache Cassandra. Load such files into the whole "
                        "cluster with: %s '%.*s'/*-Data.db",
                        name, loader, (int)quoted.n, (const char *)quoted.p);
    buf_done(&quoted);
}

static void add_name(void *arg, const char *name)
{
    load_job *x = arg;
    uint64_t generation;
    if (sstable_name_is_foreign(name))
        refuse_foreign(x, x->from, name);
    if (!sstable_name_parse(name, &generation))
        return;
    x->names = arena_grow(x->arena, x->names, x->n, sizeof *x->names);
    x->names[x->n++] = arena_strdup(x->arena, name);
}

static bytes read_schema(env *e, const char *directory, arena *a)
{
    autofree char *path = xprintf("%s/" SNAPSHOT_SCHEMA, directory);
    bytes text;
    return env_read_file(e, path, SCHEMA_MAX, a, &text, NULL) == 0 ? text : BYTES_NULL;
}

static void do_list_imports(void *arg)
{
    load_job *x = arg;
    env *e = x->storage->env;
    err_info why;
    x->result = x->options->directory ? 0 : env_mkdirs(e, x->from, &x->err);
    int r = x->result == 0 ? env_list(e, x->from, add_name, x, &why) : 0;
    if (r < 0) {
        x->err = why;
        x->result = x->err.code = r == ERR_IO && x->options->directory ? ERR_NOT_FOUND : r;
    }
    x->schema_cql = read_schema(e, x->from, x->arena);
}

/* ---- what somebody put into the table's own directory ---- */

static bool import_is_known(const load_job *x, uint64_t generation)
{
    const manifest_table *t = manifest_find(manifest_now(x->storage->manifest), &x->table->id);
    return t && manifest_has_file(t, generation);
}

static void add_unnamed(void *arg, const char *name)
{
    load_job *x = arg;
    uint64_t generation;
    if (x->options->loader && sstable_name_is_foreign(name)) /* at the start they are only logged */
        refuse_foreign(x, x->to, name);
    if (sstable_name_parse(name, &generation) && !import_is_known(x, generation))
        add_name(x, name);
}

/* A snapshot's other files belong to the SSTables that came with them. */
static void gather_file(const load_job *x, const char *name)
{
    autofree char *from = xprintf("%s/%s", x->to, name), *to = xprintf("%s/%s", x->from, name);
    env_rename(x->storage->env, from, to, NULL);
}

static void do_gather(void *arg)
{
    load_job *x = arg;
    storage *s = x->storage;
    uint64_t generation;
    autofree char *upload = xprintf("%s/upload", x->table->directory);
    if (env_list(s->env, x->to, add_unnamed, x, NULL) == 0 && x->n && x->result == 0)
        x->result = env_mkdirs(s->env, x->from, &x->err);
    if (x->n && x->result == 0) /* or a power failure could lose upload/ with the files in it */
        x->result = env_sync_dir(s->env, x->to, &x->err);
    if (x->n && x->result == 0) {
        gather_file(x, SNAPSHOT_MANIFEST);
        gather_file(x, SNAPSHOT_SCHEMA);
    }
    for (unsigned i = 0; i < x->n && x->result == 0; i++) {
        autofree char *from = xprintf("%s/%s", x->to, x->names[i]);
        autofree char *to = new_file_path(s, upload, &generation);
        x->result = env_rename(s->env, from, to, &x->err);
    }
    x->n = 0;
}

/* To the others in upload/. While nothing is published: then what has an SSTable's name, and is not
 * in the manifest, is none of ours. */
static int import_gather(load_job *x, err_info *err)
{
    files_lock(x->storage);
    int r = run_job(x, do_gather, err);
    files_unlock(x->storage);
    return r;
}

/* ---- are they good ---- */

static int import_verify_step(void *arg, uint64_t budget_bytes, err_info *err)
{
    return verification_step(arg, budget_bytes, err);
}

/* Must be called before a truncation that stopped the check can go on. */
static int explain_stop(const load_job *x, err_info *err)
{
    const char *why = compactor_is_clearing(x->table) ? "because the table was truncated or dropped"
                                                      : "by nodetool stop or a shutdown";
    return err_set(err, ERR_CANCELLED,
                   "The import from %s was stopped %s. No file was loaded; run the command again",
                   x->from, why);
}

/* Reads a file through, as a task that nodetool lists and can stop. */
static int import_verify(load_job *x, sstable *t, err_info *err)
{
    verification v;
    verification_init(&v, t, x->storage->o.partitioner, &x->options->check);
    file_work w = {.table = x->table,
                   .kind = COMPACTION_VERIFY,
                   .done_bytes = &v.done_bytes,
                   .total_bytes = sstable_get_stats(t)->data_bytes};
    file_work_begin(x->storage, &w);
    int r = file_work_run(&w, import_verify_step, &v, err);
    if (r == ERR_CANCELLED)
        r = explain_stop(x, err);
    file_work_end(&w);
    verification_done(&v);
    return r;
}

/* A file whose column types are unknown is read through in any case: its values may tell. */
static int co_fn import_check(load_job *x, sstable *t, err_info *err)
{
    const import_options *o = x->options;
    int r =
        o->quick ? verify_partitioner(t, x->storage->o.partitioner, err) : import_verify(x, t, err);
    int known = r < 0 ? r : verify_columns(t, &o->check, x->schema_cql, err);
    if (known < 0)
        return known;
    return o->quick && !known && o->check.columns ? import_verify(x, t, err) : 0;
}

typedef struct opened_file {
    env *env;
    const char *path;
    sstable *table;
} opened_file;

static int open_file(void *arg, err_info *err)
{
    opened_file *f = arg;
    return sstable_open(f->env, &(sstable_source){f->path}, &f->table, err);
}

static int co_fn import_check_all(load_job *x, err_info *err)
{
    int r = 0;
    for (unsigned i = 0; i < x->n && r == 0; i++) {
        opened_file f = {x->storage->env, import_path_of(x, i)};
        r = env_offload_job(f.env, POOL_IO, open_file, &f, err);
        if (r < 0)
            return r;
        r = import_check(x, f.table, err);
        file_list_release(x->storage, &f.table, 1);
    }
    return r;
}

typedef struct range_check {
    opened_file file;
    staging wanted;
} range_check;

/* Opens the SSTable of a range_check. Returns 1 if all its keys lie in the wanted ranges, 0 if not,
 * or an error. */
static int check_ranges(void *arg, err_info *err)
{
    range_check *c = arg;
    const int r = open_file(&c->file, err);
    return r < 0 ? r : staging_wants_all(&c->wanted, c->file.table, err);
}

bool import_has_keys_outside(const import_event *e, const key_range *ranges, unsigned n)
{
    const load_job *x = e->job;
    int is_inside = 1;
    for (unsigned i = 0; i < x->n && is_inside > 0; i++) {
        range_check c = {{x->storage->env, import_path_of(x, i)},
                         {.ranges = ranges, .n_ranges = n}};
        is_inside = env_offload_job(c.file.env, POOL_IO, check_ranges, &c, &(err_info){0});
        if (c.file.table)
            file_list_release(x->storage, &c.file.table, 1);
    }
    return is_inside <= 0;
}

/* ---- taking them ---- */

static int copy_bytes(file *from, file *to, err_info *err)
{
    uint8_t *room = xmalloc(COPY_BUFFER);
    uint64_t size, at = 0;
    int r = file_size(from, &size, err);
    while (r == 0 && at < size) {
        size_t n = size - at < COPY_BUFFER ? size - at : COPY_BUFFER;
        r = file_pread(from, room, n, at, err);
        if (r == 0)
            r = file_append(to, room, n, err);
        at += n;
    }
    free(room);
    return r == 0 ? file_sync(to, err) : r;
}

/* A copy takes new space, and must stay out of the disk's reserve. */
static int copy_file(storage *s, file *from, const char *to, err_info *err)
{
    file *f;
    uint64_t size, free_bytes;
    if (file_size(from, &size, NULL) == 0 &&
        env_free_space(s->env, s->o.data_dir, &free_bytes, NULL) == 0 &&
        free_bytes < size + space_reserve_at(s, s->o.data_dir))
        return err_set(err, ERR_NO_SPACE, "no space left in %s for a copy of the SSTables",
                       s->o.data_dir);
    int r = env_open(s->env, to, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, &f, err);
    if (r < 0)
        return r;
    r = copy_bytes(from, f, err);
    file_close(f);
    return r;
}

/* The file may have been written a moment ago: synced before it counts. */
static int take_bytes(storage *s, const char *from, const char *to, bool copy, err_info *err)
{
    env *e = s->env;
    file *f;
    int r = env_open(e, from, FILE_READ, &f, err);
    if (r < 0)
        return r;
    r = file_sync(f, err);
    if (r == 0 && (copy || env_link(e, from, to, NULL) < 0))
        r = copy_file(s, f, to, err);
    file_close(f);
    return r;
}

static int take_file(load_job *x, unsigned i, err_info *err)
{
    storage *s = x->storage;
    uint64_t generation;
    autofree char *to = new_file_path(s, x->table->directory, &generation);
    autofree char *unnamed = xprintf("%s" SSTABLE_UNNAMED, to);
    int r = take_bytes(s, import_path_of(x, i), unnamed, x->options->copy, err);
    if (r == 0)
        r = files_open(s, to, generation, &x->fresh[x->n_fresh], err);
    if (r == 0)
        x->n_fresh++;
    else
        sstable_unlink(s->env, to);
    return r;
}

static void do_take_imports(void *arg)
{
    load_job *x = arg;
    storage *s = x->storage;
    x->result = folder_mark(s->env, x->to, &x->err);
    for (unsigned i = 0; i < x->n && x->result == 0; i++)
        x->result = take_file(x, i, &x->err);
    if (x->result == 0)
        x->result = new_file_sync_upwards(s, x->to, &x->err);
}

static int import_publish(load_job *x, err_info *err)
{
    storage *s = x->storage;
    storage_table *t = x->table;
    file_change c = {.fresh = x->fresh, .n_fresh = x->n_fresh};
    attached_prepare(s, t, &c);
    flush_lock(s, t);
    x->named = !t->dropped;
    publish_name_directory(s, t); /* a flush that failed meanwhile may have forgotten it */
    int r = t->dropped ? err_set(err, ERR_INVALID, "the table was dropped during the operation")
                       : publish_files(s, t, &c, err);
    flush_unlock(s, t);
    flusher_wake(s); /* it may have passed the table over meanwhile */
    return r;
}

static void do_empty(void *arg)
{
    load_job *x = arg;
    env *e = x->storage->env;
    for (unsigned i = 0; i < x->n; i++)
        env_unlink(e, import_path_of(x, i), NULL);
    env_unlink(e, arena_printf(x->arena, "%s/" SNAPSHOT_MANIFEST, x->from), NULL);
    env_unlink(e, arena_printf(x->arena, "%s/" SNAPSHOT_SCHEMA, x->from), NULL);
    env_sync_dir(e, x->from, NULL);
    x->result = 0;
}

static void import_let_go(load_job *x)
{
    for (unsigned i = 0; i < x->n_fresh; i++) {
        if (!x->named)
            sstable_mark_obsolete(x->fresh[i]);
        sstable_unref(x->fresh[i]);
    }
}

static int take_all(load_job *x, imported *ret, err_info *err)
{
    storage *s = x->storage;
    x->fresh = arena_array(x->arena, sstable *, x->n + 1);
    int r = run_job(x, do_take_imports, err);
    if (r == 0)
        r = import_publish(x, err);
    for (unsigned i = 0; i < x->n_fresh && r == 0; i++)
        ret->bytes += sstable_size(x->fresh[i]);
    import_let_go(x);
    if (r < 0)
        return r;
    ret->files = x->n;
    if (!x->options->directory)
        run_job(x, do_empty, NULL);
    log_info(s->env->log, "Imported %u SSTables from %s into %s", x->n, x->from, x->to);
    compactor_kick(s, x->table);
    return 0;
}

int storage_import(storage *s, request *rq, const uuid *table, const import_options *o,
                   imported *ret)
{
    must_be_home(s);
    storage_table *t = table_get(s, table);
    TABLE_HOLD(t, s->env);
    load_job x = {.storage = s, .table = t, .options = o, .arena = rq->arena};
    if (t->dropped)
        return err_set(rq->err, ERR_INVALID, "the table was dropped");
    publish_name_directory(s, t);
    x.to = arena_printf(x.arena, "%s/%s", s->o.data_dir, t->directory);
    x.from = o->directory ? o->directory : arena_printf(x.arena, "%s/upload", x.to);
    *ret = (imported){.directory = x.from};
    int r = o->directory ? 0 : import_gather(&x, rq->err);
    if (r == 0)
        r = run_job(&x, do_list_imports, rq->err);
    if (r == 0)
        r = import_check_all(&x, rq->err);
    if (r < 0 || x.n == 0)
        return r;
    import_event event = {table, .job = &x};
    if (s->o.on_import)
        s->o.on_import(s->o.import_arg, &event);
    r = take_all(&x, ret, rq->err);
    event.done = true;
    if (s->o.on_import)
        s->o.on_import(s->o.import_arg, &event);
    return r;
}

/* ---- at the start ---- */

struct strays {
    vec(char *) directories;
};

void import_note_strays(storage *s, const char *directory)
{
    must(!s->log);
    if (!s->strays)
        s->strays = xzalloc(sizeof *s->strays);
    struct strays *x = s->strays;
    if (!x->directories.n || strcmp(x->directories.p[x->directories.n - 1], directory) != 0)
        vec_push(&x->directories, xstrdup(directory));
}

void import_forget_strays(storage *s)
{
    struct strays *x = s->strays;
    if (!x)
        return;
    for (size_t i = 0; i < x->directories.n; i++)
        free(x->directories.p[i]);
    vec_done(&x->directories);
    free(x);
    s->strays = NULL;
}

static storage_table *table_in(storage *s, const char *directory)
{
    storage_table *t = NULL;
    while ((t = table_next(s, t)) && (!t->directory || strcmp(t->directory, directory) != 0))
        ;
    return t && !t->dropped ? t : NULL;
}

unsigned storage_found(storage *s, arena *a, const uuid **ret)
{
    must_be_home(s);
    size_t most = s->strays ? s->strays->directories.n : 0;
    uuid *found = arena_array(a, uuid, most + 1);
    unsigned n = 0;
    for (size_t i = 0; i < most; i++) {
        const char *directory = s->strays->directories.p[i];
        const storage_table *t = table_in(s, directory);
        if (!t)
            log_warn(s->env->log,
                     "Ignoring the SSTables in %s/%s, which is not a table of this node. To load "
                     "them, run: nodetool import <keyspace> <table> <directory>",
                     s->o.data_dir, directory);
        else if (!(storage_restored(s, &t->id) & RESTORED_FOLDER))
            found[n++] = t->id;
    }
    import_forget_strays(s);
    *ret = found;
    return n;
}

int storage_check_columns(storage *s, const uuid *table, const entry_check *check, err_info *err)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    TABLE_HOLD(t, s->env);
    if (!t || !t->directory)
        return 0;
    arena a;
    arena_init(&a, 4096);
    bytes schema_cql =
        read_schema(s->env, arena_printf(&a, "%s/%s", s->o.data_dir, t->directory), &a);
    table_version *v = table_files_ref(t);
    int r = 0;
    for (unsigned i = 0; i < v->n_sstables && r >= 0; i++)
        r = verify_columns(v->sstables[i], check, schema_cql, err);
    table_version_release(s, v);
    arena_done(&a);
    return r < 0 ? r : 0;
}
