/* balancers.h: the load balancers that may name their clients by the PROXY protocol.
 *
 * Owner:  the node's listeners.
 * Thread: any worker.
 */
#pragma once
#include "server/core/node.h"

typedef struct balancers balancers;
/* Reads the trusted networks from the configuration. ERR_CONFIG: an entry of
 * proxy_protocol_trusted_networks is not a network. */
int balancers_new(const config *c, logger *log, balancers **ret, err_info *err);
balancers *balancers_free(balancers *b); /* NULL is fine; returns NULL */
/* Checks the configuration as balancers_new does, and keeps nothing. */
int balancers_check(env *home, const config *c, err_info *err);

/* Reads the PROXY header of a new connection, and makes the client that it names the stream's peer.
 * Returns false if the caller must close the connection. */
bool co_fn balancers_accept(balancers *b, worker *w, stream *s, client_port port);
/* Returns the number of refused connections: those from untrusted networks, and those without a
 * valid header in time. */
uint64_t balancers_refused(const balancers *b);
