/* clients.h: the clients that are connected by the binary protocol.
 *
 * Thread: any. Suspend: native_list_clients visits every worker.
 */
#pragma once
#include "proto/native/native.h"
#include "server/core/node.h"

typedef struct native_client {
    const char *address;
    uint16_t port;
    int version; /* of the protocol; 0: no message yet */
    bool ready;
    const char *keyspace;     /* "": none */
    const char *user;         /* "anonymous" without a login */
    const char *tls, *cipher; /* "TLSv1.3", "TLS_AES_256_GCM_SHA384"; NULL: no TLS */
    uint64_t requests;
    native_pairs options; /* of its STARTUP */
} native_client;

typedef struct native_clients {
    arena *arena; /* the caller's; all of this lives in it */
    unsigned n;
    native_client *at;
} native_clients;

void co_fn native_list_clients(node *n, native_clients *to);
/* A startup option, such as DRIVER_NAME; NULL if the client did not send it. */
const char *native_client_option(const native_client *c, const char *name, arena *a);
