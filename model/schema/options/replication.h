/* replication.h: a keyspace's parsed replication options: the strategy and replication factors.
 *
 * The ring determines which nodes are the replicas of a token (gossip/ring.h).
 */
#pragma once
#include "model/schema/schema.h"

typedef enum strategy {
    STRATEGY_SIMPLE,
    STRATEGY_NETWORK_TOPOLOGY,
    STRATEGY_LOCAL,
    STRATEGY_OLD_TOPOLOGY
} strategy;
typedef struct replication {
    strategy strategy;
    int factor;     /* Simple, OldNetworkTopology */
    unsigned n_dcs; /* NetworkTopology */
    struct {
        const char *dc;
        int factor;
    } dcs[32];
} replication;
/* Parses keyspace options. Fails with ERR_CONFIG and Cassandra's error messages ("Unable to find
 * replication strategy class '...'", "Replication factor must be numeric; found abc", ...). Borrows
 * the options' strings. NetworkTopologyStrategy without a replica in any data center gives one
 * replica. */
int replication_parse(const options *o, replication *ret, err_info *e);
bool strategy_from_name(const char *name, strategy *ret); /* a class, with its package or without */
const char *replication_class(strategy s);                /* with its package */
/* Whether the class is EverywhereStrategy of DSE and ScyllaDB, which statements translate. */
bool strategy_is_everywhere(const char *name);
int replication_total(const replication *r); /* RF over all data centers */
int replication_in_dc(const replication *r, const char *dc);
/* Returns whether both place the same number of replicas in the same locations. */
bool replication_equal(const replication *a, const replication *b);
/* Format: docs/internals/formats.md, "schema". The names point into the input; in->bad is set if it
 * is malformed. */
void replication_put_name(buf *out, const char *name);
const char *replication_read_name(reader *in);
void replication_encode(const replication *r, buf *out);
void replication_decode(reader *in, replication *ret);

/* Gets the replication in the keyspace's definition, as clients see it. To place rows, use the
 * replication that is in force (gossip/ring.h). Returns replication_parse's error if this node does
 * not understand the definition. */
int keyspace_replication(const keyspace *ks, const replication **ret, err_info *e);
/* Returns whether the ring places the keyspace's rows. It does not if the keyspace is virtual or
 * local, or if its strategy is unknown. */
bool keyspace_is_replicated(const keyspace *ks);
/* Whether a statement has asked for a replication that no ring change has brought into force. */
bool keyspace_awaits_replication(const keyspace *ks);
