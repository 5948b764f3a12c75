/* Preloaded into a daemon: each append to a commit log segment begins 20 ms late. */
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t write(int fd, const void *buf, size_t n)
{
    char link[32], path[PATH_MAX] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/CommitLog-"))
        usleep(20000);
    return syscall(SYS_write, fd, buf, n);
}
