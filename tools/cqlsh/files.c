#include "tools/cqlsh/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/terminal/lines.h"

char *file_path(arena *a, const char *path)
{
    const char *home = getenv("HOME");
    bool expand = path[0] == '~' && (path[1] == '/' || !path[1]) && home;
    return expand ? arena_printf(a, "%s%s", home, path + 1) : arena_strdup(a, path);
}

bool file_exists(const char *path)
{
    return access(path, F_OK) == 0;
}

bool file_is_private(const char *path)
{
    struct stat st;
    if (stat(path, &st) < 0)
        return true;
    return (getuid() == 0 || st.st_uid == getuid()) && !(st.st_mode & (S_IRGRP | S_IROTH));
}

int file_read(const char *path, arena *a, bytes *ret, err_info *e)
{
    lines l;
    buf text = {0};
    bytes line;
    err_info why = {0};
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return err_set(e, ERR_IO, "Can't open '%s': %s", path, strerror(errno));
    int r = lines_init(&l, fd, NULL, &why);
    while (r >= 0 && (r = lines_next(&l, &line, &why)) > 0)
        buf_bytes(&text, line);
    *ret = arena_copy(a, buf_view(&text));
    lines_done(&l);
    buf_done(&text);
    close(fd);
    return r < 0 ? err_set(e, r, "%s: %s", path, why.text) : 0;
}
