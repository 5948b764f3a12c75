/* node.h: calls to a node over Thrift, one at a time.
 *
 * Owner:  embeds; node_close(). Replies live in the arena that the caller gives.
 * Errors: what the server answered, or ERR_CLOSED, ERR_TIMEOUT, ERR_IO, ERR_PROTOCOL: then the
 *         connection is closed, and node_is_open() tells so.
 */
#pragma once
#include "proto/thrift/thrift.h"
#include "tools/client/socket.h"

typedef struct node {
    socket_tcp socket;
    bool framed; /* as most servers want it */
    buf in, out;
    int32_t seqid;
} node;

void node_init(node *n, const volatile sig_atomic_t *interrupted);
int node_open(node *n, const client_options *to, err_info *e);
void node_close(node *n);
static inline bool node_is_open(const node *n)
{
    return n->socket.fd >= 0;
}
/* args: thrift_<method>_args. Returns a thrift_<method>_reply, or NULL: then *e tells why. */
const void *node_call(node *n, enum thrift_method method, const void *args, arena *a, err_info *e);
