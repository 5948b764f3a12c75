/* probe.h: finds out which release a node runs, by a handshake that leaves no trace on that node.
 *
 * Thread: any worker. It needs no messaging, and so works before the node has opened anything.
 */
#pragma once
#include "gossip/releases.h"
#include "model/token.h"
#include "runtime/tls.h"

typedef struct probe_options {
    const char *cluster_name;
    partitioner partitioner;
    const char *broadcast_address; /* this node's */
    uint16_t storage_port;
    int64_t timeout_us;
    tls *tls; /* NULL: the connection is plain */
} probe_options;

/* Returns RELEASE_UNKNOWN if the node does not answer in time, or rejects this one, as a node of
 * another cluster does. */
release_number co_fn probe_release(env *e, const probe_options *o, const char *address);
