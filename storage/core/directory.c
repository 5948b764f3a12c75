#include "storage/core/directory.h"

#include <stdlib.h>

#include "base/alloc.h"

int directory_make(env *e, const char *path, err_info *err)
{
    autofree char *parent = xstrdup(path);
    char *slash = strrchr(parent, '/');
    if (slash)
        *slash = 0;
    const char *above = !slash ? "." : slash == parent ? "/" : parent;
    if (!env_exists(e, path)) {
        int r = slash && slash != parent ? directory_make(e, parent, err) : 0;
        if (r == 0)
            r = env_mkdirs(e, path, err);
        return r == 0 ? env_sync_dir(e, above, err) : r;
    }
    env_sync_dir(e, above, NULL); /* it may have been made by a run that was cut short */
    return 0;
}

static void add_entry(void *arg, const char *name)
{
    directory_entries *all = arg;
    *array_add(all->arena, all->names, all->n) = arena_strdup(all->arena, name);
}

int directory_read(env *e, const char *path, arena *a, directory_entries *ret, err_info *err)
{
    *ret = (directory_entries){a};
    return env_list(e, path, add_entry, ret, err);
}
