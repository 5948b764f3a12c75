/* answerer.c: a server that does nothing: to whatever arrives it says what Redis says to SET. What
 * that takes is the kernel's, and a server whose clients wait for each answer pays it, too.
 *
 *     answerer PORT
 */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "base/must.h"

enum { EVENTS = 128 };

static void watch(int poller, int fd)
{
    must(epoll_ctl(poller, EPOLL_CTL_ADD, fd, &(struct epoll_event){EPOLLIN, {.fd = fd}}) == 0);
}

static int listen_on(uint16_t port)
{
    struct sockaddr_in a = {AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    must(bind(fd, (struct sockaddr *)&a, sizeof a) == 0 && listen(fd, EVENTS) == 0);
    return fd;
}

/* As a node does: first all is received, then all is sent. */
static void turn(int poller, int listener)
{
    struct epoll_event events[EVENTS];
    char input[4096];
    int asked[EVENTS], n = 0, ready = epoll_wait(poller, events, EVENTS, -1);
    for (int i = 0; i < ready; i++) {
        int fd = events[i].data.fd;
        if (fd == listener)
            watch(poller, accept(listener, NULL, NULL));
        else if (recv(fd, input, sizeof input, 0) > 0)
            asked[n++] = fd;
        else
            close(fd);
    }
    for (int i = 0; i < n; i++)
        send(asked[i], "+OK\r\n", 5, MSG_NOSIGNAL);
}

int main(int argc, char **argv)
{
    if (argc != 2) {
        fputs("usage: answerer PORT\n", stderr);
        return 2;
    }
    int poller = epoll_create1(0), listener = listen_on((uint16_t)atoi(argv[1]));
    watch(poller, listener);
    for (;;)
        turn(poller, listener);
}
