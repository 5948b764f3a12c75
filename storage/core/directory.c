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
