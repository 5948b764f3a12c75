#include "server/process/file_modes.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"

void file_modes_restrict_new(const config *c)
{
    if (!c->world_readable_files)
        umask(umask(0) | S_IWGRP | S_IRWXO);
}

/* A directory such as /tmp or /mnt serves other users, too. */
static bool is_shared(const char *path, const struct stat *st)
{
    DIR *d = opendir(path);
    bool shared = !d || st->st_uid != geteuid() || (st->st_mode & S_ISVTX);
    for (struct dirent *entry; !shared && (entry = readdir(d));) {
        struct stat below;
        shared = strcmp(entry->d_name, "..") != 0 && strcmp(entry->d_name, "lost+found") != 0 &&
                 fstatat(dirfd(d), entry->d_name, &below, AT_SYMLINK_NOFOLLOW) == 0 &&
                 below.st_uid != st->st_uid;
    }
    if (d)
        closedir(d);
    return shared;
}

/* Closing a directory closes all that is below it. False: the path does not exist. */
static bool restrict_path(const char *path, logger *log)
{
    struct stat st;
    if (stat(path, &st) != 0)
        return false;
    if (!(st.st_mode & S_IRWXO) || !(S_ISDIR(st.st_mode) || S_ISREG(st.st_mode)))
        return true;
    bool shared = S_ISDIR(st.st_mode) && is_shared(path, &st);
    if (!shared && chmod(path, st.st_mode & ALLPERMS & ~(mode_t)S_IRWXO) == 0)
        log_info(log, "Removed the access of other users to %s (see world_readable_files)", path);
    else
        log_warn(log,
                 "All users of this machine have access to %s, and the node leaves it so (%s). "
                 "Run chmod -R o= on the node's files, or set world_readable_files: true",
                 path, shared ? "other users own it or files in it" : strerror(errno));
    return true;
}

/* Only the files: their directory may be /var/log. */
static void restrict_logs(const char *path, logger *log)
{
    bool exists = restrict_path(path, log);
    for (int i = 1; exists; i++) {
        char *rolled autofree = xprintf("%s.%d", path, i);
        exists = restrict_path(rolled, log);
    }
}

void file_modes_restrict_existing(const config *c, logger *log)
{
    if (c->world_readable_files)
        return;
    restrict_path(c->data_file_directories.p[0], log);
    restrict_path(c->commitlog_directory, log);
    restrict_path(c->hints_directory, log);
    restrict_path(c->saved_caches_directory, log);
    if (c->log_file)
        restrict_logs(c->log_file, log);
}

/* Returns the errno that creating or writing the file or directory would give, or 0. */
static int write_error(const char *path, bool directory)
{
    struct stat st;
    if (stat(path, &st) == 0) {
        if (S_ISDIR(st.st_mode) != directory)
            return directory ? ENOTDIR : EISDIR;
        return eaccess(path, directory ? R_OK | W_OK | X_OK : W_OK) == 0 ? 0 : errno;
    }
    int missing = errno;
    char *copy autofree = xstrdup(path);
    const char *parent = dirname(copy);
    if (missing != ENOENT || lstat(path, &st) == 0 || !strcmp(parent, path))
        return missing;
    if (stat(parent, &st) != 0)
        return write_error(parent, true);
    return eaccess(parent, W_OK | X_OK) == 0 ? 0 : errno;
}

int file_modes_check_directory(const char *path, err_info *err)
{
    int err_no = write_error(path, true);
    return err_no ? err_set_errno(err, err_no, "cannot write to directory %s", path) : 0;
}

int file_modes_check_file(const char *path, err_info *err)
{
    int err_no = write_error(path, false);
    return err_no ? err_set_errno(err, err_no, "cannot write %s", path) : 0;
}
