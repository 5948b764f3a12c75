#include "tests/sim/disk_files.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"

typedef struct listing {
    const char *directory;
    sim_paths paths;
} listing;

static void add_path(void *arg, const char *name)
{
    listing *l = arg;
    vec_push(&l->paths, xprintf("%s/%s", l->directory, name));
}

/* False: it is no directory. */
static bool list_directory(env *e, const char *directory, sim_paths *ret)
{
    listing l = {directory};
    const int r = env_list(e, directory, add_path, &l, NULL);
    *ret = l.paths;
    return r == 0;
}

static void find_files(env *e, const char *path, const char *part, sim_paths *found)
{
    sim_paths entries;
    if (!list_directory(e, path, &entries) && strstr(path, part))
        vec_push(found, xstrdup(path));
    for (size_t i = 0; i < entries.n; i++)
        find_files(e, entries.p[i], part, found);
    sim_paths_done(&entries);
}

sim_paths sim_find_files(sim_node *n, const char *directory, const char *part)
{
    sim_paths found = {0};
    if (env_exists(sim_node_env(n), directory))
        find_files(sim_node_env(n), directory, part, &found);
    return found;
}

void sim_paths_done(sim_paths *paths)
{
    for (size_t i = 0; i < paths->n; i++)
        free(paths->p[i]);
    vec_done(paths);
}

uint64_t sim_file_size(sim_node *n, const char *path)
{
    file *f;
    uint64_t size = 0;
    if (env_open(sim_node_env(n), path, FILE_READ, &f, NULL) == 0) {
        file_size(f, &size, NULL);
        file_close(f);
    }
    return size;
}

static void copy_file(env *e, const char *from, const char *to)
{
    arena a;
    bytes content;
    arena_init(&a, 4096);
    must(env_read_file(e, from, SIZE_MAX / 2, &a, &content, NULL) == 0);
    must(env_write_new(e, to, content, NULL) == 0);
    arena_done(&a);
}

static void copy_tree(env *e, const char *from, const char *to)
{
    sim_paths entries;
    if (!list_directory(e, from, &entries)) {
        copy_file(e, from, to);
        return;
    }
    must(env_mkdirs(e, to, NULL) == 0);
    for (size_t i = 0; i < entries.n; i++) {
        char *target autofree = xprintf("%s%s", to, entries.p[i] + strlen(from));
        copy_tree(e, entries.p[i], target);
    }
    must(env_sync_dir(e, to, NULL) == 0);
    sim_paths_done(&entries);
}

void sim_copy_directory(sim_node *n, const char *from, const char *to)
{
    env *e = sim_node_env(n);
    char *parent autofree = xprintf("%s/..", to);
    must(env_remove_tree(e, to, NULL) == 0);
    copy_tree(e, from, to);
    must(env_sync_dir(e, parent, NULL) == 0);
}
