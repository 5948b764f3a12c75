/* Preloaded into a daemon. The sync of an SSTable in the keyspace ks creates a file of the same
 * name in the directory $HOLD_SSTABLES, if that exists, and waits until the file is removed. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int fd)
{
    char link[32], path[PATH_MAX] = "", gate[PATH_MAX];
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/data/ks/") &&
        strstr(path, "-Data.")) {
        snprintf(gate, sizeof gate, "%s%s", getenv("HOLD_SSTABLES"), strrchr(path, '/'));
        close(open(gate, O_WRONLY | O_CREAT, 0600));
        while (access(gate, F_OK) == 0)
            usleep(5000);
    }
    return (int)syscall(SYS_fdatasync, fd);
}
