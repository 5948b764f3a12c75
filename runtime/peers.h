/* peers.h: who is at the other end of a connection, as the kernel reports it.
 *
 * It holds for accepted and for outgoing connections, with or without TLS. In the simulator, every
 * peer on the same machine is an operator.
 *
 * Thread: the stream's worker.
 */
#pragma once
#include "runtime/env.h"

typedef enum peer_standing {
    PEER_REMOTE,
    PEER_LOCAL_USER, /* also if the kernel cannot name the user, as after the peer has closed */
    PEER_OPERATOR    /* root, the node's user, or a member of the node's group */
} peer_standing;

/* Whether this IP address belongs to this machine. All loopback addresses do. */
bool env_has_address(env *e, const char *ip);
/* Whether the peer is on this machine. After a PROXY header, the peer is the client that it names.
 * A service mesh's sidecar is not local, because it forwards other machines. It is recognized by
 * connecting from a loopback address such as 127.0.0.6 to an address that is not one. */
bool stream_peer_is_local(stream *s);
/* A client that a PROXY header names is never an operator. */
peer_standing co_fn stream_peer_standing(stream *s);
