/* safeguards.h: keeps a node out of the ring when an operator's mistake would corrupt data.
 *
 * A node is refused if its address or its tokens belong to another host, if its host id is alive at
 * another address, if its data directory is an older copy, or if it was down for so long that it
 * would bring deleted rows back. Each refusal has an override (docs/operate/troubleshooting.md).
 *
 * The checks run before the node announces itself, with the peers that answer. They never wait for
 * a peer that is down. A node that learns of the mistake later exits (cluster_on_refusal).
 *
 * Owner:   the node, from cluster_open to cluster_close.
 * Thread:  worker 0.
 * Errors:  ERR_INVALID for a refusal, unless stated otherwise.
 */
#pragma once
#include "server/core/node.h"

typedef struct safeguards safeguards;

/* Sets the handler of its verb. */
safeguards *safeguards_new(node *n);
safeguards *safeguards_free(safeguards *s); /* NULL is fine; returns NULL */
/* Loads the last checkpoint. Call it before peers can send requests. */
int co_fn safeguards_load(safeguards *s, err_info *err);
/* Runs all checks, after the shadow round and before the node announces itself. */
int co_fn safeguards_admit(safeguards *s, err_info *err);
/* Call it after safeguards_admit. Returns when the node is last known to have run, or 0 if it was
 * not a member with data. */
int64_t safeguards_last_up_us(const safeguards *s);
/* Like safeguards_last_up_us, but also covers a node whose join has failed. Returns 0 if the node
 * has never run on this disk. */
int64_t safeguards_last_run_us(const safeguards *s);
/* Checks a joining node's tokens against the current ring. */
int co_fn safeguards_check_tokens(safeguards *s, err_info *err);
/* A peer with another secret knows another host at this address. Anyone can say that, so it stops
 * only a node that is alone and has no history, such as a seed that has lost its disk. */
void safeguards_see_claim(safeguards *s, const char *peer);
/* Writes the refusal of a node whose address belongs to another host. Returns ERR_EXISTS. */
int safeguards_refuse_address(const safeguards *s, err_info *err);

/* Starts the background task that writes checkpoints and measures the clocks. */
void safeguards_start(safeguards *s);
/* Waits briefly until all live members see this node as up. The background task goes on asking. */
void co_fn safeguards_await_visibility(safeguards *s);
/* Returns false from the call of safeguards_await_visibility until all live members have seen this
 * node as up. */
bool safeguards_is_visible(const node *n);
/* Call it before the node serves clients. Takes the ring's time, if no peer has been asked yet. */
void co_fn safeguards_settle_time(safeguards *s);
void safeguards_see_ring(safeguards *s, const ring *now, const ring *before);
void safeguards_see_change(safeguards *s, const gossip_change *c);
/* Writes and announces the last checkpoint, before gossip stops. NULL is fine. */
void co_fn safeguards_leave(safeguards *s);
