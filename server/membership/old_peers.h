/* old_peers.h: refuses a start beside a peer whose release is too old to share a ring with.
 *
 * Only the first start of this release on a data directory is refused, because only then can the
 * operator still go back. Later the node starts, and refuses the connections of such a peer. An old
 * member that does not answer is an obstacle only while another one runs the previous release.
 * Otherwise all nodes may be starting on this release.
 *
 * Thread: worker 0. Errors: ERR_REFUSED, which names the peer and the ways to upgrade; ERR_CONFIG.
 * Manual: docs/internals/releases.md.
 */
#pragma once
#include "server/core/node.h"

/* Asks the seeds and the saved peers. It runs before node_start, and writes nothing. */
int co_fn old_peers_check_saved(node *n, err_info *err);
/* After the seeds were asked: asks all known nodes, if gossip names one as too old. This finds
 * coordinators, which are not saved, and peers that were slow to answer before. */
int co_fn old_peers_check_members(node *n, err_info *err);
/* Whether the data directory holds a node that an earlier release ran last. It may still run. */
bool co_fn old_peers_is_upgrade(node *n);
