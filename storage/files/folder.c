/* folder.c: see folder.h. */
#include "storage/files/folder.h"

#include "base/alloc.h"

int folder_mark(env *e, const char *path, err_info *err)
{
    autofree char *marker = xprintf("%s/" FOLDER_MARKER, path);
    file *f;
    if (env_exists(e, marker))
        return 0;
    int r = ERR_NOT_FOUND;
    for (int tries = 0; r == ERR_NOT_FOUND && tries < 2;
         tries++) { /* an empty one may be removed */
        r = env_mkdirs(e, path, err);
        if (r == 0)
            r = env_open(e, marker, FILE_WRITE | FILE_CREATE, &f, err);
    }
    if (r == 0)
        file_close(f);
    return r;
}

void folder_remove(env *e, const char *path)
{
    autofree char *marker = xprintf("%s/" FOLDER_MARKER, path);
    env_unlink(e, marker, NULL);
    env_rmdir(e, path, NULL);
}

bool folder_table_id(const char *directory, uuid *ret)
{
    const char *dash = strrchr(directory, '-');
    if (!dash || strlen(dash + 1) != 2 * sizeof ret->b)
        return false;
    const char *x = dash + 1;
    autofree char *text = xprintf("%.8s-%.4s-%.4s-%.4s-%s", x, x + 8, x + 12, x + 16, x + 20);
    return uuid_parse(bytes_str(text), ret) == 0;
}

bool folder_is_index(const char *directory)
{
    const char *slash = directory ? strrchr(directory, '/') : NULL;
    return slash && strchr(slash, '.');
}
