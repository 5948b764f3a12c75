/* socket.h: a TCP connection with deadlines and optional TLS.
 *
 * Owner:   embeds; socket_done() closes.
 * Thread:  one.
 * Errors:  ERR_REFUSED, ERR_TIMEOUT, ERR_CLOSED (by the server, or because *interrupted is set),
 *          ERR_IO. The connection is unusable after any of them.
 * Signals: all are unblocked during a wait, so a signal that is blocked elsewhere is never missed.
 */
#pragma once
#include <signal.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/errors.h"
#include "tools/client/tls.h"

typedef struct socket_tcp {
    int fd;                                   /* -1: none */
    const volatile sig_atomic_t *interrupted; /* set by a signal: stop waiting. May be NULL */
    client_tls *tls;                          /* NULL: unencrypted */
} socket_tcp;

/* The address for a client that was given no host: 127.0.0.1, unless this machine listens on the
 * port at exactly one other address. */
const char *socket_local_host(int port, arena *a);

int socket_open(socket_tcp *s, const client_options *o, err_info *e);
void socket_done(socket_tcp *s);
int64_t socket_deadline(double timeout_s); /* in ms of the monotonic clock */
int socket_send(socket_tcp *s, bytes data, int64_t deadline, err_info *e);

/* Non-blocking. Return the bytes transferred, or 0 and the poll event to wait for. */
ssize_t socket_write(socket_tcp *s, bytes data, short *ret_wait, err_info *e);
ssize_t socket_read(socket_tcp *s, size_t most, buf *out, short *ret_wait, err_info *e);
/* ERR_TIMEOUT at the deadline. */
int socket_wait(socket_tcp *s, short events, int64_t deadline, err_info *e);
