/* sweep.c: see sweep.h. */
#include "storage/sweep.h"

#include "storage/files/files.h"
#include "storage/files/folder.h"
#include "storage/files/manifest.h"
#include "storage/index/terms_file.h"
#include "storage/maintenance/import.h"
#include "storage/snapshot/snapshot.h"
#include "storage/vector/graphs.h"

typedef struct sweep {
    storage *storage;
    const char *path; /* of this directory */
    const char *relative;
    int depth;
} sweep;

/* The table that has this SSTable, or NULL. */
static const manifest_table *manifest_names(storage *s, const char *directory, uint64_t generation)
{
    const manifest_table *t;
    for (size_t i = 0; (t = manifest_next(manifest_now(s->manifest), &i));)
        if (t->directory && strcmp(t->directory, directory) == 0 &&
            manifest_has_file(t, generation))
            return t;
    return NULL;
}

static bool is_of_dropped(storage *s, const char *directory)
{
    const manifest_table *t;
    for (size_t i = 0; (t = manifest_next(manifest_now(s->manifest), &i));)
        if (t->dropped && t->directory && strcmp(t->directory, directory) == 0)
            return true;
    return false;
}

/* Notes a file of this kind if it is complete and its SSTable exists, and else removes it. */
static void sweep_attached(const sweep *x, found_file f, const char *own, bool unnamed)
{
    if (!attached_parse_name(f.kind, own, &f.generation, &f.number))
        return;
    const manifest_table *t = manifest_names(x->storage, x->relative, f.generation);
    if (!t || unnamed) {
        env_unlink(x->storage->env, f.path, NULL);
        return;
    }
    f.table = t->id;
    attached_note_file(x->storage, &f);
}

static void sweep_file(const sweep *x, const char *path, const char *name)
{
    storage *s = x->storage;
    uint64_t generation;
    size_t n = strlen(name), tail = strlen(SSTABLE_UNNAMED);
    bool unnamed = n > tail && strcmp(name + n - tail, SSTABLE_UNNAMED) == 0;
    autofree char *own = xprintf("%.*s", (int)(unnamed ? n - tail : n), name);
    sweep_attached(x, (found_file){.kind = &graph_kind, .path = path}, own, unnamed);
    sweep_attached(x, (found_file){.kind = &terms_kind, .path = path}, own, unnamed);
    if (sstable_name_is_foreign(name))
        log_warn(s->env->log, "Ignoring %s: load SSTables of Apache Cassandra with sstableloader",
                 path);
    if (!sstable_name_parse(own, &generation) || manifest_names(s, x->relative, generation))
        return;
    if (unnamed)
        log_info(s->env->log, "Removing %s, left over from an unfinished change", path);
    else
        import_note_strays(s, x->relative);
    if (!unnamed || env_unlink(s->env, path, NULL) < 0)
        files_skip_generation(s, generation); /* it is in the way of a new one of this name */
}

/* Removes files of ours that the manifest does not name; leaves alone what is not ours. */
static void sweep_name(void *arg, const char *name)
{
    sweep *x = arg;
    storage *s = x->storage;
    autofree char *path = xprintf("%s/%s", x->path, name);
    if (x->depth == 1)
        files_skip_generation(s, snapshot_sweep(s, path));
    if (x->depth < 2) {
        autofree char *relative = x->depth ? xprintf("%s/%s", x->relative, name) : xstrdup(name);
        sweep below = {s, path, relative, x->depth + 1};
        env_list(s->env, path, sweep_name, &below, NULL);
        if (x->depth == 1 && is_of_dropped(s, relative))
            folder_remove(s->env, path);
        return;
    }
    sweep_file(x, path, name);
}

void sweep_files(storage *s)
{
    must(!s->log && s->manifest);
    sweep all = {s, s->o.data_dir, "", 0};
    files_skip_generation(s, manifest_max_generation(manifest_now(s->manifest)));
    if (s->o.generations_from_clock)
        files_skip_generation(s, (uint64_t)env_now_us(s->env) / 1000);
    env_list(s->env, s->o.data_dir, sweep_name, &all, NULL);
}
