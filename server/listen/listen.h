/* listen.h: the client ports. Every worker has a listener on each of them.
 *
 * Thread: worker 0; listeners_are_open on any thread.
 */
#pragma once
#include "server/core/node.h"
#include "server/listen/balancers.h"

typedef struct listeners listeners;
listeners *listeners_new(void);
listeners *listeners_free(listeners *l);
/* Sets up the trusted load balancers. Call it before a port opens. Errors: those of
 * balancers_new. */
int listeners_configure(node *n, err_info *err);
balancers *listeners_balancers(const node *n); /* NULL before listeners_configure */

/* Each opens its protocol's port and its ports for the PROXY protocol. After an error, none of
 * these ports is open. */
int co_fn node_listen_native(node *n, err_info *err);
int co_fn node_listen_thrift(node *n, err_info *err);
/* Whether any of these ports is open. */
bool listeners_are_open(const node *n, client_port ports);
/* Closes the ports, answers the requests in flight, disconnects the clients, and then notifies the
 * other nodes. Returns false if some requests did not end in time. */
bool co_fn node_stop_listeners(node *n, client_port ports);
/* The same without notifying the other nodes. */
bool co_fn node_stop_listeners_quietly(node *n, client_port ports);
/* node_stop_listeners for the native port, without waiting for the requests in flight. */
void co_fn node_stop_native_at_once(node *n);
