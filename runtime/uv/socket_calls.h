/* socket_calls.h: recv and send for the path of every request.
 *
 * The C library's versions are cancellation points, which costs two atomic operations a call,
 * although no thread is ever cancelled. Builds with a sanitizer use the library's versions, which
 * the sanitizer intercepts.
 */
#pragma once
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/sanitizers.h"

static inline ssize_t socket_receive(int fd, void *to, size_t n)
{
    return WITH_ASAN || WITH_TSAN ? recv(fd, to, n, 0)
                                  : syscall(SYS_recvfrom, fd, to, n, 0, NULL, NULL);
}

/* Sends bytes on a socket, and returns what send() would. A closed connection gives EPIPE, and no
 * signal. */
static inline ssize_t socket_send(int fd, const void *from, size_t n)
{
    return WITH_ASAN || WITH_TSAN ? send(fd, from, n, MSG_NOSIGNAL)
                                  : syscall(SYS_sendto, fd, from, n, MSG_NOSIGNAL, NULL, 0);
}
