/* peer_list.h: saves the other nodes and their tokens for the next start.
 *
 * A node that starts alone, or with only some of the others, must still know the whole ring.
 * Otherwise it would ask the wrong replicas.
 *
 * Thread: worker 0.
 */
#pragma once
#include "server/core/node.h"

typedef struct peer_list peer_list;

peer_list *peer_list_new(node *n);
peer_list *peer_list_free(peer_list *p);
/* Passes the saved peers to gossip. */
int co_fn peer_list_load(peer_list *p, err_info *err);
/* Returns whether this ring is saved. If not, the newest one is saved in the background. */
bool peer_list_save(peer_list *p, const ring *r);
/* Whether a save is running. It ends once the node has left the cluster. */
bool peer_list_is_busy(const peer_list *p);
