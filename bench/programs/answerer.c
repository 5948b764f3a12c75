/* answerer.c: a server that does nothing: to each of Redis' commands it says what Redis says to
 * SET. What that takes is the kernel's, and a server whose clients wait for each answer pays it,
 * too. With peers, which are answerers, it passes the commands on as a coordinator does, and
 * answers when one of them has.
 *
 *     answerer PORT [PORT_OF_A_PEER [PORT_OF_ANOTHER]]
 */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/must.h"

enum { EVENTS = 128, PEERS_MAX = 2, WAITING_MAX = 4096 };
#define ANSWER BYTES_LIT("+OK\r\n")

typedef struct answerer {
    int poller, listener, n_peers, peers[PEERS_MAX];
    size_t heard[PEERS_MAX]; /* bytes of each one's answers */
    size_t asked, answered;  /* commands */
    int from[WAITING_MAX];   /* whose they are; a ring */
    buf passed, answers;     /* of this turn */
} answerer;

static int watch(const answerer *a, int fd)
{
    must(epoll_ctl(a->poller, EPOLL_CTL_ADD, fd, &(struct epoll_event){EPOLLIN, {.fd = fd}}) == 0);
    return fd;
}

static int open_port(const char *port, bool listening)
{
    struct sockaddr_in at = {AF_INET, htons((uint16_t)atoi(port)), {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    must(listening ? bind(fd, (struct sockaddr *)&at, sizeof at) == 0 && listen(fd, EVENTS) == 0
                   : connect(fd, (struct sockaddr *)&at, sizeof at) == 0);
    return fd;
}

/* A command begins with a star, and ilion-stress sends no others. */
static void receive(answerer *a, int fd)
{
    char input[16 << 10];
    ssize_t n = recv(fd, input, sizeof input, 0);
    if (n <= 0) {
        close(fd);
        return;
    }
    for (int i = 0; i < a->n_peers; i++)
        if (fd == a->peers[i]) {
            a->heard[i] += (size_t)n;
            return;
        }
    buf_put(&a->passed, input, (size_t)n);
    for (char *at = input; (at = memchr(at, '*', (size_t)(input + n - at))); at++)
        a->from[a->asked++ % WAITING_MAX] = fd;
}

static void answer(answerer *a)
{
    size_t heard = a->heard[0] > a->heard[1] ? a->heard[0] : a->heard[1];
    size_t until = a->n_peers ? heard / ANSWER.n : a->asked;
    while (a->answered < until) {
        int fd = a->from[a->answered % WAITING_MAX];
        a->answers.n = 0;
        for (; a->answered < until && a->from[a->answered % WAITING_MAX] == fd; a->answered++)
            buf_bytes(&a->answers, ANSWER);
        send(fd, a->answers.p, a->answers.n, MSG_NOSIGNAL);
    }
}

/* As a node does: first all is received, then all is sent, with one call for each connection. */
static void turn(answerer *a)
{
    struct epoll_event events[EVENTS];
    int ready = epoll_wait(a->poller, events, EVENTS, -1);
    a->passed.n = 0;
    for (int i = 0; i < ready; i++)
        if (events[i].data.fd == a->listener)
            watch(a, accept(a->listener, NULL, NULL));
        else
            receive(a, events[i].data.fd);
    for (int i = 0; i < a->n_peers && a->passed.n; i++)
        send(a->peers[i], a->passed.p, a->passed.n, MSG_NOSIGNAL);
    answer(a);
}

int main(int argc, char **argv)
{
    if (argc < 2 || argc > 2 + PEERS_MAX) {
        fputs("usage: answerer PORT [PORT_OF_A_PEER [PORT_OF_ANOTHER]]\n", stderr);
        return 2;
    }
    answerer a = {.poller = epoll_create1(0), .n_peers = argc - 2};
    for (int i = 0; i < a.n_peers; i++)
        a.peers[i] = watch(&a, open_port(argv[2 + i], false));
    a.listener = watch(&a, open_port(argv[1], true));
    for (;;)
        turn(&a);
}
