/* schema_sync.h: keeps the node's schema in step with the cluster.
 *
 * It pulls the schema from a peer that gossips another version. After every change, whichever node
 * made it, it gossips the new version and sends events to the clients.
 *
 * Thread: worker 0.
 */
#pragma once
#include "server/core/node.h"

typedef struct schema_sync schema_sync;

schema_sync *schema_sync_new(node *n);
schema_sync *schema_sync_free(schema_sync *s);
/* Announces the current version, and each later one until schema_sync_stop. */
void schema_sync_start(schema_sync *s);
void schema_sync_stop(schema_sync *s);

/* Starts a pull unless the peer gossips this node's version. Returns true if the versions are
 * equal. */
bool schema_sync_compare(schema_sync *s, const char *peer);
/* Calls schema_sync_compare for the live nodes. Returns true if all have this node's version. */
bool schema_sync_agrees(schema_sync *s);
/* Asks the live members in turn until one answers, and pulls its schema if that differs. Returns
 * false if none has answered. Gossip cannot replace this: what a restarted node says about a peer
 * that it has not yet reached is as old as its saved peer list. */
bool co_fn schema_sync_fetch(schema_sync *s);
