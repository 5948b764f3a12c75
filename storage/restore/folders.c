/* folders.c: adopts table directories that were replaced by a snapshot's files. See restore.h.
 *
 * A file that the manifest names and the directory lacks is a loss, unless the directory was
 * replaced. The evidence for that is a snapshot's manifest.json in it, or SSTables without the
 * marker (files/folder.h), because some backup tools leave manifest.json out. MANIFEST.marked says
 * that all directories have been given their markers; earlier releases made none.
 *
 * The steps can be repeated after a crash at any point:
 *
 *   1. check every replaced directory; 2. save the list of restored tables; 3. remove the marker
 *   and manifest.json; 4. give the files new generations, because generations are unique across
 *   tables; 5. one manifest edit for all tables; 6. create the markers.
 */
#include <inttypes.h>

#include "storage/files/files.h"
#include "storage/files/folder.h"
#include "storage/files/manifest.h"
#include "storage/files/new_file.h"
#include "storage/files/publish.h"
#include "storage/log/commitlog.h"
#include "storage/maintenance/verify.h"
#include "storage/restore/restore.h"
#include "storage/snapshot/snapshot.h"

typedef struct folder {
    uuid id;
    const char *directory, *path; /* relative to the data directory, and whole */
    const manifest_table *known;  /* NULL: the manifest has no such table */
    generation_list files;        /* the SSTables that are there */
    generation_list listed;       /* those that manifest.json names */
    bool marked, has_list, replaced;
} folder;

typedef struct survey {
    storage *storage;
    arena arena;
    vec(folder) folders;
    const char *keyspace; /* being listed */
    const char *flag;     /* the path of MANIFEST.marked */
    bool all_marked;
    bool any_list; /* a replaced directory has a manifest.json */
} survey;

/* ---- what is on the disk ---- */

static void note_file(void *arg, const char *name)
{
    folder *f = arg;
    uint64_t generation;
    f->marked |= !strcmp(name, FOLDER_MARKER);
    f->has_list |= !strcmp(name, SNAPSHOT_MANIFEST);
    if (sstable_name_parse(name, &generation))
        vec_push(&f->files, generation);
}

/* A directory that cannot be listed is left to the code that opens its files. */
static void add_folder(survey *x, const uuid *id, const char *directory)
{
    storage *s = x->storage;
    folder f = {.id = *id,
                .directory = arena_strdup(&x->arena, directory),
                .path = arena_printf(&x->arena, "%s/%s", s->o.data_dir, directory),
                .known = manifest_find(manifest_now(s->manifest), id)};
    int r = env_list(s->env, f.path, note_file, &f, NULL);
    if (r < 0 && r != ERR_NOT_FOUND) {
        vec_done(&f.files);
        return;
    }
    f.has_list = f.has_list && snapshot_read_files(s->env, f.path, &f.listed);
    vec_push(&x->folders, f);
}

static void add_unknown_folder(void *arg, const char *name)
{
    survey *x = arg;
    uuid id;
    if (!folder_table_id(name, &id))
        return;
    const manifest_table *t = manifest_find(manifest_now(x->storage->manifest), &id);
    if (t && t->directory)
        return;
    for (size_t i = 0; i < x->folders.n; i++)
        if (uuid_eq(x->folders.p[i].id, id))
            return;
    add_folder(x, &id, arena_printf(&x->arena, "%s/%s", x->keyspace, name));
}

static void list_keyspace(void *arg, const char *name)
{
    survey *x = arg;
    autofree char *path = xprintf("%s/%s", x->storage->o.data_dir, name);
    x->keyspace = name;
    env_list(x->storage->env, path, add_unknown_folder, x, NULL);
}

static void find_folders(survey *x)
{
    storage *s = x->storage;
    const manifest_table *t;
    env_list(s->env, s->o.data_dir, list_keyspace, x, NULL);
    for (size_t i = 0; (t = manifest_next(manifest_now(s->manifest), &i));)
        if (t->directory)
            add_folder(x, &t->id, t->directory);
}

/* ---- which were replaced ---- */

static bool contains(const generation_list *list, uint64_t generation)
{
    for (size_t i = 0; i < list->n; i++)
        if (list->p[i] == generation)
            return true;
    return false;
}

static size_t n_named(const folder *f)
{
    return f->known ? f->known->files.n : 0;
}

static bool is_in(const folder *f, const char *keyspace)
{
    size_t n = strlen(keyspace);
    return !strncmp(f->directory, keyspace, n) && f->directory[n] == '/';
}

/* Not so if the snapshot was only copied next to the table's own files. */
static bool holds_only_a_snapshot(const folder *f)
{
    for (size_t i = 0; i < n_named(f); i++) {
        uint64_t generation = f->known->files.p[i].generation;
        if (contains(&f->files, generation) && !contains(&f->listed, generation))
            return false;
    }
    return true;
}

static bool holds_its_own_files(const folder *f)
{
    for (size_t i = 0; i < n_named(f); i++)
        if (!contains(&f->files, f->known->files.p[i].generation))
            return false;
    return f->files.n == n_named(f);
}

static bool shows_a_restore(const survey *x, const folder *f)
{
    if (!f->marked && storage_restored(x->storage, &f->id) & RESTORED_FOLDER)
        return true;
    if (!n_named(f)) /* the node needs these before it knows any table to import into */
        return !f->marked && f->files.n && (is_in(f, "system") || is_in(f, "system_schema"));
    if (f->has_list && holds_only_a_snapshot(f))
        return true;
    /* An earlier release, run in between, leaves unmarked directories that the manifest matches. */
    return x->all_marked && !f->marked && f->files.n && !holds_its_own_files(f);
}

/* Directories that prove nothing by themselves, during a restore. */
static bool is_part_of_the_restore(const survey *x, const folder *f)
{
    const struct restore *now = x->storage->restore;
    if (f->marked)
        return false;
    if (!f->files.n) /* a tool that skips manifest.json has no file to restore for an empty table */
        return n_named(f) && now->folders &&
               (now->schema || !x->any_list || folder_is_index(f->directory));
    if (n_named(f) && !x->all_marked)
        return false;
    if (!f->known || f->known->dropped)
        return now->schema;
    return now->folders || x->storage->o.archiving.restore_command;
}

static bool find_replaced(survey *x)
{
    struct restore *now = x->storage->restore;
    bool any = false;
    for (size_t i = 0; i < x->folders.n; i++) {
        folder *f = &x->folders.p[i];
        f->replaced = shows_a_restore(x, f);
        now->folders |= f->replaced;
        now->schema |= f->replaced && is_in(f, "system_schema");
        x->any_list |= f->replaced && f->has_list;
    }
    for (size_t i = 0; i < x->folders.n; i++) {
        folder *f = &x->folders.p[i];
        f->replaced = f->replaced || is_part_of_the_restore(x, f);
        any |= f->replaced;
    }
    return now->folders = any;
}

/* ---- checks ---- */

static char *file_path_in(const survey *x, const folder *f, uint64_t generation)
{
    return sstable_path_of(x->storage->o.data_dir, f->directory, generation);
}

static int co_fn check_file(const survey *x, const char *path, uint64_t *ret_size, err_info *err)
{
    storage *s = x->storage;
    sstable *t;
    int r = sstable_open(s->env, &(sstable_source){path}, &t, err);
    if (r < 0)
        return r;
    *ret_size = sstable_size(t);
    r = verify_partitioner(t, s->o.partitioner, err);
    sstable_unref(t);
    return r;
}

static int co_fn check_folder(survey *x, folder *f, uint64_t *ret_sizes, err_info *err)
{
    for (size_t i = 0; i < f->listed.n; i++)
        if (!contains(&f->files, f->listed.p[i]))
            return err_set(err, ERR_CORRUPT,
                           "%s/%" PRIu64 "-Data.ldb is missing: the restored " SNAPSHOT_MANIFEST
                           " lists it. Restore the whole snapshot, or delete " SNAPSHOT_MANIFEST
                           " to start without the file",
                           f->path, f->listed.p[i]);
    int r = 0;
    for (size_t i = 0; i < f->files.n && r == 0; i++) {
        autofree char *path = file_path_in(x, f, f->files.p[i]);
        r = check_file(x, path, &ret_sizes[i], err);
    }
    return r;
}

/* ---- adoption ---- */

/* A backup tool need not have synced what it wrote. */
static int sync_file(env *e, const char *path, err_info *err)
{
    file *f;
    int r = env_open(e, path, FILE_READ, &f, err);
    if (r < 0)
        return r;
    r = file_sync(f, err);
    file_close(f);
    return r;
}

static int remove_from(const survey *x, const folder *f, const char *name, err_info *err)
{
    autofree char *path = xprintf("%s/%s", f->path, name);
    int r = env_unlink(x->storage->env, path, err);
    return r == ERR_NOT_FOUND ? 0 : r;
}

static int renumber(survey *x, folder *f, err_info *err)
{
    storage *s = x->storage;
    int r = env_mkdirs(s->env, f->path, err);
    if (r == 0)
        r = remove_from(x, f, FOLDER_MARKER, err);
    if (r == 0)
        r = remove_from(x, f, SNAPSHOT_MANIFEST, err);
    if (r == 0)
        r = env_sync_dir(s->env, f->path, err);
    for (size_t i = 0; i < f->files.n && r == 0; i++) {
        autofree char *from = file_path_in(x, f, f->files.p[i]);
        autofree char *to = new_file_path(s, f->directory, &f->files.p[i]);
        r = sync_file(s->env, from, err);
        if (r == 0)
            r = env_rename(s->env, from, to, err);
    }
    return r == 0 ? new_file_sync_upwards(s, f->path, err) : r;
}

static void put_edits(const survey *x, const folder *f, const uint64_t *sizes, buf *edits)
{
    if (f->known && f->known->dropped)
        manifest_edit_revive(edits, &f->id);
    manifest_edit_directory(edits, &f->id, f->directory);
    for (size_t i = 0; i < n_named(f); i++)
        manifest_edit_remove(edits, &f->id, f->known->files.p[i].generation);
    for (size_t i = 0; i < f->files.n; i++)
        manifest_edit_add(edits, &f->id, f->files.p[i], sizes[i]);
    log_warn(x->storage->env->log,
             "Restoring %s from a backup: %s; the table now has %zu SSTables in place of %zu",
             f->directory,
             f->files.n || f->has_list ? "its directory was replaced"
                                       : "its directory is missing or empty",
             f->files.n, n_named(f));
}

static int mark(survey *x, const folder *f, err_info *err)
{
    int r = folder_mark(x->storage->env, f->path, err);
    return r < 0 ? r : env_sync_dir(x->storage->env, f->path, err);
}

static void note_segment(void *arg, const char *name)
{
    uint64_t id;
    *(bool *)arg |= commitlog_name_parse(name, &id);
}

static void warn_of_commit_log(storage *s)
{
    bool found = false;
    env_list(s->env, s->o.commitlog_dir, note_segment, &found, NULL);
    if (found && !s->o.archiving.restore_command)
        log_warn(s->env->log,
                 "The commit log is not empty: its unflushed writes are added to the restored "
                 "tables. To get only the backup's rows, stop the node, empty %s and restore again",
                 s->o.commitlog_dir);
}

static int co_fn adopt(survey *x, folder **all, size_t n, err_info *err)
{
    storage *s = x->storage;
    uint64_t **sizes = arena_array(&x->arena, uint64_t *, n);
    buf edits = {0};
    int r = 0;
    for (size_t i = 0; i < n && r == 0; i++) {
        sizes[i] = arena_array(&x->arena, uint64_t, all[i]->files.n + 1);
        r = check_folder(x, all[i], sizes[i], err);
        restore_add(s, &all[i]->id, RESTORED_FOLDER);
    }
    if (r == 0)
        r = restore_save(s, err);
    for (size_t i = 0; i < n && r == 0; i++)
        r = renumber(x, all[i], err);
    for (size_t i = 0; i < n && r == 0; i++)
        put_edits(x, all[i], sizes[i], &edits);
    if (r == 0)
        r = publish_edits(s, &edits, err);
    for (size_t i = 0; i < n && r == 0; i++)
        r = mark(x, all[i], err);
    if (r == 0)
        warn_of_commit_log(s);
    buf_done(&edits);
    return r;
}

static int co_fn adopt_replaced(survey *x, err_info *err)
{
    folder **all = arena_array(&x->arena, folder *, x->folders.n);
    size_t n = 0;
    for (size_t i = 0; i < x->folders.n; i++)
        if (x->folders.p[i].replaced)
            all[n++] = &x->folders.p[i];
    return adopt(x, all, n, err);
}

static bool has_foreign_files(const folder *f)
{
    for (size_t i = 0; i < f->files.n; i++)
        if (!manifest_has_file(f->known, f->files.p[i]))
            return true;
    return false;
}

/* Records and logs the tables whose directories have foreign files beside their own. Cassandra's
 * restore procedure causes this, because it deletes only *.db before it copies a snapshot in. */
static void note_added_files(const survey *x)
{
    for (size_t i = 0; i < x->folders.n; i++) {
        const folder *f = &x->folders.p[i];
        if (f->replaced || !n_named(f) || !(f->has_list || has_foreign_files(f)))
            continue;
        vec_push(&x->storage->restore->added_to, f->id);
        log_warn(x->storage->env->log,
                 "%s is not restored: files were added to the table's own, so later writes and "
                 "deletions remain. To get only a snapshot's rows, stop the node, delete the *.ldb "
                 "files there, and copy the snapshot again. Otherwise delete any " SNAPSHOT_MANIFEST
                 " that remains there",
                 f->path);
    }
}

/* For data of an earlier release. A failure, such as a full disk, leaves it to the next start. */
static void mark_all(survey *x)
{
    for (size_t i = 0; i < x->folders.n; i++) {
        const folder *f = &x->folders.p[i];
        if (n_named(f) && f->files.n && !f->marked && !f->replaced && mark(x, f, NULL) < 0)
            return;
    }
    file *flag;
    if (!x->all_marked &&
        env_open(x->storage->env, x->flag, FILE_WRITE | FILE_CREATE, &flag, NULL) == 0) {
        file_close(flag);
        env_sync_dir(x->storage->env, x->storage->o.data_dir, NULL);
    }
}

int co_fn restore_folders(storage *s, err_info *err)
{
    survey x = {.storage = s};
    arena_init(&x.arena, 4096);
    x.flag = arena_printf(&x.arena, "%s/" MANIFEST_MARKED, s->o.data_dir);
    x.all_marked = env_exists(s->env, x.flag);
    find_folders(&x);
    int r = find_replaced(&x) ? adopt_replaced(&x, err) : 0;
    if (r == 0) {
        note_added_files(&x);
        mark_all(&x);
    }
    for (size_t i = 0; i < x.folders.n; i++) {
        vec_done(&x.folders.p[i].files);
        vec_done(&x.folders.p[i].listed);
    }
    vec_done(&x.folders);
    arena_done(&x.arena);
    return r;
}
