/* replay.c: sends frames of the binary protocol as they stand in a file, and only counts the
 * answers: a client that takes next to nothing of the cores that it shares with the server.
 *
 *     replay FILE HOST PORT CONNECTIONS IN_FLIGHT SECONDS
 *
 * Each connection has a share of the file and sends it again and again, with at most IN_FLIGHT
 * requests unanswered; once if SECONDS is 0. Prints "answers N failed N seconds S client_cpu_s S".
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/must.h"
#include "base/vec.h"

enum { HEADER = 9, OP_ERROR = 0, INPUT_BYTES = 1 << 18, REST_US = 1000 };

static const uint8_t startup[] = "\4\0\0\0\1\0\0\0\x16\0\1\0\x0b"
                                 "CQL_VERSION\0\5"
                                 "3.0.0";

typedef struct frames {
    const uint8_t *p;
    vec(size_t) at; /* where each begins, and the end */
} frames;

typedef struct connection {
    int fd;
    size_t first, end, next; /* frames: its share, and what comes next */
    size_t from, until;      /* bytes that are on their way out */
    size_t unanswered;
    uint8_t header[HEADER]; /* of the answer that is coming in */
    size_t header_bytes, body_left;
} connection;

typedef struct replay {
    frames frames;
    size_t in_flight;
    bool ends; /* nothing new is sent */
    uint64_t answers, failed;
    uint8_t input[INPUT_BYTES];
} replay;

static double seconds_of(clockid_t clock)
{
    struct timespec t;
    clock_gettime(clock, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static size_t body_bytes(const uint8_t *header)
{
    uint32_t n;
    memcpy(&n, header + 5, sizeof n);
    return ntohl(n);
}

static frames frames_open(const char *path)
{
    int fd = open(path, O_RDONLY);
    struct stat s;
    must(fd >= 0 && fstat(fd, &s) == 0 && s.st_size > 0);
    size_t size = (size_t)s.st_size, at = 0;
    frames f = {.p = mmap(NULL, size, PROT_READ, MAP_PRIVATE | MAP_POPULATE, fd, 0)};
    must(f.p != MAP_FAILED);
    close(fd);
    for (; at < size; at += HEADER + body_bytes(f.p + at))
        vec_push(&f.at, at);
    vec_push(&f.at, at);
    must(at == size);
    return f;
}

static int connect_to(const char *host, int port)
{
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    must(inet_pton(AF_INET, host, &a.sin_addr) == 1);
    if (connect(fd, (struct sockaddr *)&a, sizeof a) < 0) {
        perror("replay: connect");
        exit(1);
    }
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    uint8_t ready[HEADER];
    must(write(fd, startup, sizeof startup - 1) == sizeof startup - 1);
    must(recv(fd, ready, sizeof ready, MSG_WAITALL) == sizeof ready && ready[4] != OP_ERROR);
    fcntl(fd, F_SETFL, O_NONBLOCK);
    return fd;
}

static void send_some(replay *r, connection *c)
{
    if (c->from == c->until && !r->ends && c->next < c->end) {
        size_t n = r->in_flight - c->unanswered, left = c->end - c->next;
        n = n < left ? n : left;
        c->from = r->frames.at.p[c->next];
        c->next += n;
        c->until = r->frames.at.p[c->next];
        c->unanswered += n;
    }
    if (c->from == c->until)
        return;
    ssize_t n = write(c->fd, r->frames.p + c->from, c->until - c->from);
    must(n >= 0 || errno == EAGAIN);
    c->from += n > 0 ? (size_t)n : 0;
}

static void take(replay *r, connection *c, const uint8_t *p, size_t n)
{
    while (n) {
        bool in_header = !c->body_left && c->header_bytes < HEADER;
        size_t some = in_header ? HEADER - c->header_bytes : c->body_left;
        some = some < n ? some : n;
        if (in_header) {
            memcpy(c->header + c->header_bytes, p, some);
            c->header_bytes += some;
            c->body_left = c->header_bytes == HEADER ? body_bytes(c->header) : 0;
        } else {
            c->body_left -= some;
        }
        p += some, n -= some;
        if (c->header_bytes == HEADER && !c->body_left) {
            r->answers++;
            r->failed += c->header[4] == OP_ERROR;
            c->unanswered--;
            c->header_bytes = 0;
        }
    }
}

static void receive_some(replay *r, connection *c)
{
    ssize_t n;
    while (c->unanswered && (n = read(c->fd, r->input, sizeof r->input)) != -1) {
        if (n == 0) {
            fputs("replay: the server closed the connection\n", stderr);
            exit(1);
        }
        take(r, c, r->input, (size_t)n);
    }
}

/* Whether it is not done yet. A server that always has enough to do need not be looked after all
 * the time. */
static bool turn(replay *r, connection *all, size_t n, bool again)
{
    bool busy = false;
    for (connection *c = all; c < all + n; c++) {
        receive_some(r, c);
        if (again && c->next == c->end)
            c->next = c->first;
        send_some(r, c);
        busy |= c->unanswered || (!r->ends && c->next < c->end);
    }
    usleep(REST_US);
    return busy;
}

int main(int argc, char **argv)
{
    if (argc != 7) {
        fputs("usage: replay FILE HOST PORT CONNECTIONS IN_FLIGHT SECONDS\n", stderr);
        return 2;
    }
    replay *r = xzalloc(sizeof *r);
    r->frames = frames_open(argv[1]);
    r->in_flight = (size_t)atol(argv[5]);
    size_t n = (size_t)atol(argv[4]), all = r->frames.at.n - 1;
    double seconds = atof(argv[6]);
    connection *connections = xzalloc(n * sizeof *connections);
    for (size_t i = 0; i < n; i++)
        connections[i] = (connection){.fd = connect_to(argv[2], atoi(argv[3])),
                                      .first = all * i / n,
                                      .next = all * i / n,
                                      .end = all * (i + 1) / n};
    double begun = seconds_of(CLOCK_MONOTONIC), used = seconds_of(CLOCK_PROCESS_CPUTIME_ID);
    while (turn(r, connections, n, seconds > 0))
        r->ends = seconds > 0 && seconds_of(CLOCK_MONOTONIC) - begun >= seconds;
    printf("answers %llu\nfailed %llu\nseconds %.4f\nclient_cpu_s %.4f\n",
           (unsigned long long)r->answers, (unsigned long long)r->failed,
           seconds_of(CLOCK_MONOTONIC) - begun, seconds_of(CLOCK_PROCESS_CPUTIME_ID) - used);
    return r->failed != 0;
}
