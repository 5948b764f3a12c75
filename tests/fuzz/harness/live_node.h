/* live_node.h: a whole node on the simulated runtime, for fuzz targets that execute requests.
 *
 * A target talks to the node through its client ports. Inputs share one node, because a start costs
 * as much as hundreds of requests. The node is replaced after a fixed number of inputs, and sooner
 * when inputs have changed the schema; it must then stop and start again on what it has stored.
 */
#pragma once
#include "runtime/env.h"

typedef struct live_client {
    env *env;
    stream *stream; /* connected to the target's port */
    arena arena;    /* lives as long as the input */
    bytes input;
    unsigned schema_changes; /* counted by the target */
    bool dropped;            /* set by the target: later inputs would miss a part of the schema */
} live_client;

typedef struct live_target {
    uint16_t port;
    void co_fn (*set_up)(live_client *c); /* once for each node */
    void co_fn (*run)(live_client *c);
    const char *config; /* more lines of cassandra.yaml; NULL: views and indexes are enabled */
} live_target;

void live_node_run(const live_target *t, bytes input);
/* Waits until the stream holds n bytes. A node that does not answer fails the target. */
void co_fn live_wait(live_client *c, size_t n);
