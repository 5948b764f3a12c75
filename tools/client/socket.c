#include "tools/client/socket.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"

int64_t socket_deadline(double timeout_s)
{
    return clock_mono_us() / 1000 + (int64_t)(timeout_s * 1000);
}

void socket_done(socket_tcp *s)
{
    s->tls = client_tls_close(s->tls);
    if (s->fd >= 0)
        close(s->fd);
    s->fd = -1;
}

int socket_wait(socket_tcp *s, short events, int64_t deadline, err_info *e)
{
    sigset_t signals; /* blocked signals are delivered here */
    sigemptyset(&signals);
    for (;;) {
        struct pollfd p = {.fd = s->fd, .events = events};
        int64_t left = deadline - clock_mono_us() / 1000;
        if (s->interrupted && *s->interrupted)
            return err_set(e, ERR_CLOSED, "interrupted");
        struct timespec wait = {left / 1000, left % 1000 * 1000000};
        int r = left > 0 ? ppoll(&p, 1, &wait, &signals) : 0;
        if (r == 0)
            return err_set(e, ERR_TIMEOUT, "timed out");
        if (r > 0)
            return 0;
        if (errno != EINTR)
            return err_set(e, ERR_IO, "%s", strerror(errno));
    }
}

static int connect_result(socket_tcp *s, err_info *e)
{
    int code = 0;
    socklen_t n = sizeof code;
    getsockopt(s->fd, SOL_SOCKET, SO_ERROR, &code, &n);
    return code ? err_set(e, code == ECONNREFUSED ? ERR_REFUSED : ERR_IO, "%s", strerror(code)) : 0;
}

static int connect_to(socket_tcp *s, const struct addrinfo *to, int64_t deadline, err_info *e)
{
    int on = 1;
    s->fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, to->ai_protocol);
    if (s->fd < 0)
        return err_set(e, ERR_IO, "%s", strerror(errno));
    setsockopt(s->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    int r = connect(s->fd, to->ai_addr, to->ai_addrlen);
    if (r < 0 && errno != EINPROGRESS && errno != EINTR)
        r = err_set(e, errno == ECONNREFUSED ? ERR_REFUSED : ERR_IO, "%s", strerror(errno));
    else if (r < 0 && (r = socket_wait(s, POLLOUT, deadline, e)) == 0)
        r = connect_result(s, e);
    if (r < 0)
        socket_done(s);
    return r;
}

static int encrypt(socket_tcp *s, const client_tls_options *o, int64_t deadline, err_info *e)
{
    short wait = 0;
    int r = client_tls_open(s->fd, o, &s->tls, e);
    while (r == 0 && (r = client_tls_handshake(s->tls, &wait, e)) == 0)
        r = socket_wait(s, wait, deadline, e);
    return r < 0 ? r : 0;
}

/* The kernel prints an address as 32-bit words of host byte order, in hexadecimal. */
static const char *address_of_hex(const char *hex, arena *a)
{
    uint32_t words[4] = {0};
    char word[9] = "", text[INET6_ADDRSTRLEN] = "";
    size_t n = strlen(hex) / 8;
    for (size_t i = 0; i < n; i++)
        words[i] = (uint32_t)strtoul(memcpy(word, hex + 8 * i, 8), NULL, 16);
    inet_ntop(n == 1 ? AF_INET : AF_INET6, words, text, sizeof text);
    return arena_strdup(a, text);
}

/* *only: NULL before the first listener, "" if there is more than one address. */
static void find_listeners(const char *table, int port, arena *a, const char **only)
{
    char line[256], hex[33], hex_port[5], state[3];
    FILE *f = fopen(table, "re");
    while (f && fgets(line, sizeof line, f)) {
        if (sscanf(line, "%*s %32[0-9A-F]:%4s %*s %2s", hex, hex_port, state) != 3 ||
            strtol(hex_port, NULL, 16) != port || strtol(state, NULL, 16) != TCP_LISTEN)
            continue;
        const char *address = address_of_hex(hex, a);
        *only = !*only || strcmp(*only, address) == 0 ? address : "";
    }
    if (f)
        fclose(f);
}

const char *socket_local_host(int port, arena *a)
{
    const char *only = NULL;
    find_listeners("/proc/net/tcp", port, a, &only);
    find_listeners("/proc/net/tcp6", port, a, &only);
    return only && only[strspn(only, "0.:")] ? only : "127.0.0.1"; /* not a wildcard */
}

int socket_open(socket_tcp *s, const client_options *o, err_info *e)
{
    char service[16];
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *list = NULL;
    s->fd = -1;
    snprintf(service, sizeof service, "%d", o->port);
    int code = getaddrinfo(o->host, service, &hints, &list);
    if (code)
        return err_set(e, ERR_NOT_FOUND, "%s", gai_strerror(code));
    int64_t deadline = socket_deadline(o->connect_timeout_s);
    int r = ERR_IO;
    for (struct addrinfo *to = list; to && r < 0; to = to->ai_next)
        r = connect_to(s, to, deadline, e);
    freeaddrinfo(list);
    if (r == 0 && o->tls.on && (r = encrypt(s, &o->tls, deadline, e)) < 0)
        socket_done(s);
    return r;
}

ssize_t socket_write(socket_tcp *s, bytes data, short *ret_wait, err_info *e)
{
    *ret_wait = 0;
    if (s->tls)
        return client_tls_write(s->tls, data.p, data.n, ret_wait, e);
    ssize_t n = send(s->fd, data.p, data.n, MSG_NOSIGNAL);
    if (n >= 0)
        return n;
    if (errno != EAGAIN && errno != EINTR)
        return err_set(e, ERR_CLOSED, "%s", strerror(errno));
    *ret_wait = POLLOUT;
    return 0;
}

ssize_t socket_read(socket_tcp *s, size_t most, buf *out, short *ret_wait, err_info *e)
{
    uint8_t *to = buf_reserve(out, most);
    *ret_wait = 0;
    ssize_t n = s->tls ? client_tls_read(s->tls, to, most, ret_wait, e) : recv(s->fd, to, most, 0);
    if (n > 0)
        out->n += (size_t)n;
    else if (n < 0 && !s->tls && (errno == EAGAIN || errno == EINTR))
        *ret_wait = POLLIN;
    else if (n < 0 && !s->tls)
        return err_set(e, ERR_CLOSED, "%s", strerror(errno));
    else if (n == 0 && !*ret_wait)
        return err_set(e, ERR_CLOSED, "the server closed the connection");
    return n < 0 && *ret_wait ? 0 : n;
}

int socket_send(socket_tcp *s, bytes data, int64_t deadline, err_info *e)
{
    short wait;
    while (data.n) {
        ssize_t n = socket_write(s, data, &wait, e);
        if (n < 0)
            return (int)n;
        data = bytes_of(data.p + n, data.n - (size_t)n);
        int r = wait ? socket_wait(s, wait, deadline, e) : 0;
        if (r < 0)
            return r;
    }
    return 0;
}
