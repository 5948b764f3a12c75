/* cluster.h: a connection to one of the given nodes, and the cluster's schema as read through it.
 *
 * Owner:  embeds and must not move; cluster_done(). The options outlive it.
 * Thread: one.
 */
#pragma once
#include "tools/client/client.h"
#include "tools/loader/options.h"

typedef struct cluster {
    const loader_options *options;
    size_t host; /* index of the one that is connected, or is tried next */
    client_options where;
    client client;
    char *keyspace; /* the keyspace that `schema` describes */
    schema *schema;
} cluster;

void cluster_init(cluster *c, const loader_options *o, size_t first_host);
void cluster_done(cluster *c);
/* Tries each host once. Does nothing if it is connected. */
int cluster_connect(cluster *c, err_info *err);
/* One request on the open connection. *ret, the response's body, is valid until the next call. */
int cluster_request(cluster *c, native_opcode opcode, bytes body, bytes *ret, err_info *err);
/* A schema with the definitions of this keyspace, if it exists; valid until the next call. */
int cluster_schema(cluster *c, const char *keyspace, const schema **ret, err_info *err);
/* Call this after the schema has changed. */
void cluster_forget_schema(cluster *c);
