/* initial_tokens.h: the tokens of a new node. They are allocated to balance ownership
 * (token_claims.h), configured or random (state.h), or those of a dead node that it replaces
 * (cassandra.replace_address, or predecessor.h).
 *
 * Thread: worker 0. Suspend: functions marked co_fn.
 */
#pragma once
#include "server/core/node.h"

/* Withholds reads if this node replaces a dead one at the same address and still lacks its rows.
 * Call it before peers can send requests. */
int co_fn initial_tokens_load_replacement(node *n, err_info *err);
/* Whether this node replaces a dead node that had the same address. */
bool initial_tokens_replaces_own_address(const node *n);
/* Takes the host ID and the tokens of that dead node. ERR_CONFIG. */
int co_fn initial_tokens_adopt_host(node *n, err_info *err);
/* Call it after the shadow round, before the node announces itself. ERR_CONFIG, ERR_INVALID: the
 * replacement is not possible. */
int co_fn initial_tokens_choose(node *n, err_info *err);
/* Applies allocate_tokens_for_local_replication_factor. initial_tokens_choose does this itself,
 * unless the node waits for nodetool join. */
int co_fn initial_tokens_allocate(node *n, err_info *err);
/* Makes the tokens final. Call it once the node has its peers and their schema, before it streams.
 * ERR_CONFIG; ERR_INVALID: the node to be replaced is up. */
int co_fn initial_tokens_confirm(node *n, err_info *err);
/* For a node that waits to join. The seed that it has asked may not have known a member with its
 * name. If gossip shows one now, the node replaces that. Errors as in predecessor.h. */
int co_fn initial_tokens_follow_name(node *n, err_info *err);
