/* Preloaded into a daemon: an append to a commit log segment blocks while the file that
 * HOLD_APPENDS names exists. It adds a byte to that file first. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static void hold(const char *gate)
{
    const int fd = open(gate, O_WRONLY | O_APPEND);
    if (fd < 0)
        return;
    syscall(SYS_write, fd, "x", 1);
    close(fd);
    while (access(gate, F_OK) == 0)
        usleep(5000);
}

ssize_t write(int fd, const void *buf, size_t n)
{
    char link[32], path[PATH_MAX] = "";
    const char *gate = getenv("HOLD_APPENDS");
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (gate && readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/CommitLog-"))
        hold(gate);
    return syscall(SYS_write, fd, buf, n);
}
