/* tls.h: encryption over a socket that does not block.
 *
 * The server's certificate, or who has signed it, must be in `certfile`, unless `validate` is off;
 * then only listeners are kept out. Names in certificates are not compared: whoever is in the file
 * is trusted, as in every cqlsh.
 *
 * Owner:  client_tls_close(), before the file descriptor.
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
/* Of the three: what was done, or 0 with *ret_wait (POLLIN, POLLOUT) set, or a negative err_t.
 * Reading gives 0 without *ret_wait at the end. */
int client_tls_handshake(client_tls *t, short *ret_wait, err_info *e);
ssize_t client_tls_write(client_tls *t, const void *p, size_t n, short *ret_wait, err_info *e);
ssize_t client_tls_read(client_tls *t, void *p, size_t n, short *ret_wait, err_info *e);
