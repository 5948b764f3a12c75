/* directory.c: a destination that is a directory. An object is a file two levels below it.
 *
 * The directory itself is never created: if it is missing, its file system may not be mounted. */
#include "server/backup/destination/directory.h"

#include <inttypes.h>

#include "base/alloc.h"
#include "runtime/secret.h"
#include "server/backup/destination/driver.h"

enum { BUFFER_BYTES = 64 << 10, OBJECT_DEPTH = 2 };

static char *path_of(const driver *d, const char *name)
{
    return xprintf("%s/%s", d->location->directory, name);
}

static char *to_parent(char *path)
{
    *strrchr(path, '/') = 0;
    return path;
}

/* An object is missing only if the directory is not. */
static int explain_absence(const driver *d, int result, err_info *err)
{
    if (result != ERR_NOT_FOUND || env_exists(d->env, d->location->directory))
        return result;
    return err_set(err, ERR_IO,
                   "the directory %s does not exist. Mount its file system, or create it",
                   d->location->directory);
}

static int copy(const driver *d, const object_source *from, uint64_t offset, const object_sink *to,
                err_info *err)
{
    autofree uint8_t *buffer = xmalloc(BUFFER_BYTES);
    int r = 0;
    for (uint64_t at = offset; at < from->size && r == 0; at += BUFFER_BYTES) {
        size_t n = from->size - at < BUFFER_BYTES ? from->size - at : BUFFER_BYTES;
        r = driver_check_stop(d, err);
        if (r == 0)
            r = from->read(from->arg, at, buffer, n, err);
        if (r == 0)
            r = to->write(to->arg, bytes_of(buffer, n), err);
    }
    return r;
}

/* ---- writing ---- */

static int append(void *arg, bytes piece, err_info *err)
{
    return file_append(arg, piece.p, piece.n, err);
}

static int write_file(const driver *d, const char *path, const object_source *from, err_info *err)
{
    file *f;
    int r = env_open(d->env, path, FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, &f, err);
    if (r < 0)
        return r;
    r = copy(d, from, 0, &(object_sink){append, f}, err);
    if (r == 0)
        r = file_sync(f, err);
    file_close(f);
    return r;
}

static int make_folder(const driver *d, const char *folder, err_info *err)
{
    autofree char *above = xstrdup(folder);
    if (env_exists(d->env, folder))
        return 0;
    if (!env_exists(d->env, d->location->directory))
        return explain_absence(d, ERR_NOT_FOUND, err);
    int r = env_mkdirs(d->env, folder, err);
    for (int i = 0; i < OBJECT_DEPTH && r == 0; i++)
        r = env_sync_dir(d->env, to_parent(above), err);
    return r;
}

static int directory_put(driver *d, const char *name, const object_source *from, err_info *err)
{
    uint8_t random[8];
    env_secret(d->env, random, sizeof random);
    autofree char *path = path_of(d, name), *folder = to_parent(xstrdup(path));
    autofree char *temporary = xprintf("%s.%016" PRIx64 ".tmp", path, get_be64(random));
    int r = make_folder(d, folder, err);
    if (r == 0)
        r = write_file(d, temporary, from, err);
    if (r == 0)
        r = env_rename(d->env, temporary, path, err);
    if (r < 0)
        env_unlink(d->env, temporary, NULL);
    return r < 0 ? r : env_sync_dir(d->env, folder, err);
}

/* The deletion of a manifest must be durable before the files that it names go. */
static int directory_remove(driver *d, const char *name, err_info *err)
{
    autofree char *path = path_of(d, name);
    int r = env_unlink(d->env, path, err);
    if (r == 0)
        r = env_sync_dir(d->env, to_parent(path), err);
    if (r == 0)
        env_rmdir(d->env, path, NULL); /* if it is empty */
    return explain_absence(d, r, err);
}

/* ---- reading ---- */

static int read_file(void *arg, uint64_t offset, void *p, size_t n, err_info *err)
{
    return file_pread(arg, p, n, offset, err);
}

int object_source_of_file(env *e, const char *path, object_source *ret, err_info *err)
{
    file *f;
    int r = env_open(e, path, FILE_READ, &f, err);
    if (r < 0)
        return r;
    *ret = (object_source){0, read_file, f};
    r = file_size(f, &ret->size, err);
    if (r < 0)
        file_close(f);
    return r;
}

static int directory_get(driver *d, const char *name, uint64_t offset, const object_sink *to,
                         err_info *err)
{
    autofree char *path = path_of(d, name);
    object_source from;
    int r = object_source_of_file(d->env, path, &from, err);
    if (r < 0)
        return explain_absence(d, r, err);
    r = copy(d, &from, offset, to, err);
    file_close(from.arg);
    return r;
}

/* ---- listing ---- */

static int list_file(driver *d, const char *name, arena *a, object_listing *to, err_info *err)
{
    autofree char *path = path_of(d, name);
    object_source file;
    int r = object_source_of_file(d->env, path, &file, err);
    if (r < 0)
        return r == ERR_NOT_FOUND ? 0 : r; /* another node has renamed or deleted it */
    file_close(file.arg);
    *array_add(a, to->p, to->n) = (object_info){name, file.size};
    return 0;
}

static int directory_list(driver *d, const char *prefix, arena *a, object_listing *to,
                          err_info *err)
{
    autofree char *path = path_of(d, prefix);
    const bool has_folders = strchr(prefix, '/') == strrchr(prefix, '/');
    directory_entries all;
    int r = explain_absence(d, directory_read(d->env, path, a, &all, err), err);
    for (unsigned i = 0; r == 0 && i < all.n; i++) {
        const char *entry = all.names[i];
        if (*entry == '.')
            continue;
        if (!has_folders)
            r = list_file(d, arena_printf(a, "%s%s", prefix, entry), a, to, err);
        else if (env_exists(d->env, arena_printf(a, "%s%s/", path, entry))) /* not a stray file */
            r = directory_list(d, arena_printf(a, "%s%s/", prefix, entry), a, to, err);
    }
    return r == ERR_NOT_FOUND ? 0 : r;
}

const driver_ops directory_ops = {directory_put, directory_get, directory_remove, directory_list};
