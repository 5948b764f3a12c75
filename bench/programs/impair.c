/* Preloaded into the node that a benchmark impairs.
 *
 * Each sync takes five seconds while the file that IMPAIR_SYNCS names exists. Outgoing connections
 * start from IMPAIR_ADDRESS, so that a routing rule can cut the node off. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#define EXPORTED __attribute__((visibility("default")))

enum { SYNC_S = 5 };

/* Keeps errno, which Cassandra checks even after a sync that has succeeded. */
static void delay_sync(void)
{
    const int before = errno;
    const char *path = getenv("IMPAIR_SYNCS");
    if (path && access(path, F_OK) == 0)
        sleep(SYNC_S);
    errno = before;
}

EXPORTED int fsync(int fd)
{
    delay_sync();
    return (int)syscall(SYS_fsync, fd);
}

EXPORTED int fdatasync(int fildes)
{
    delay_sync();
    return (int)syscall(SYS_fdatasync, fildes);
}

EXPORTED int msync(void *addr, size_t len, int flags)
{
    delay_sync();
    return (int)syscall(SYS_msync, addr, len, flags);
}

/* The bind fails for a socket that has an address already, which it then keeps. */
EXPORTED int connect(int fd, const struct sockaddr *addr, socklen_t len)
{
    const char *own = getenv("IMPAIR_ADDRESS");
    struct sockaddr_in from = {.sin_family = AF_INET};
    if (own && addr->sa_family == AF_INET && inet_pton(AF_INET, own, &from.sin_addr) == 1)
        syscall(SYS_bind, fd, &from, sizeof from);
    return (int)syscall(SYS_connect, fd, addr, len);
}
