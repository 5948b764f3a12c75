/* tls.h: the client side of TLS on a non-blocking socket.
 *
 * With `validate`, the server's certificate or its issuer must be in `certfile`. As in Cassandra's
 * cqlsh, host names are not verified.
 *
 * Owner:  client_tls_close(), before the file descriptor is closed.
 * Thread: one.
 */
#pragma once
#include <poll.h>
#include <sys/types.h>

#include "base/errors.h"
#include "tools/client/options.h"

typedef struct client_tls client_tls;

int client_tls_open(int fd, const client_tls_options *o, client_tls **ret, err_info *e);
client_tls *client_tls_close(client_tls *t);
/* These three return a positive count, or 0 with *ret_wait (POLLIN, POLLOUT) set, or a negative
 * err_t. A read returns 0 without *ret_wait at the end of the stream. */
int client_tls_handshake(client_tls *t, short *ret_wait, err_info *e);
ssize_t client_tls_write(client_tls *t, const void *p, size_t n, short *ret_wait, err_info *e);
ssize_t client_tls_read(client_tls *t, void *p, size_t n, short *ret_wait, err_info *e);
