/* Preloaded into a daemon: fdatasync waits while the file that HOLD_SYNCS names exists. */
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int fd)
{
    while (access(getenv("HOLD_SYNCS"), F_OK) == 0)
        usleep(5000);
    return (int)syscall(SYS_fdatasync, fd);
}
