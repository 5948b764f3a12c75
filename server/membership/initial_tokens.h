/* initial_tokens.h: the place in the ring of a node that is new in it: tokens that were given or
 * drawn by chance (state.h), or chosen for an even spread (allocate_tokens_for_...), or those of a
 * dead node that it replaces (cassandra.replace_address).
 *
 * Thread: worker 0. Suspend: co_fn.
 */
#pragma once
#include "server/core/node.h"

/* Before others can ask this node: it may still have to get the rows of its place again. */
int co_fn initial_tokens_load_replacement(node *n, err_info *err);
/* Does this node replace the dead one that had its own address? */
bool initial_tokens_replaces_own_address(const node *n);
/* Then it is that host from now on. ERR_CONFIG. */
int co_fn initial_tokens_adopt_host(node *n, err_info *err);
/* Once the seeds have told who is there, before anybody hears of this node. ERR_CONFIG,
 * ERR_INVALID: it cannot replace that one. */
int co_fn initial_tokens_choose(node *n, err_info *err);
/* Applies allocate_tokens_for_local_replication_factor. initial_tokens_choose does this itself,
 * unless the node waits for nodetool join. */
int co_fn initial_tokens_allocate(node *n, err_info *err);
/* Once it has met the others and has their schema, before it takes anything over: its tokens are
 * final when this returns. ERR_CONFIG; ERR_INVALID: the one that it replaces is up. */
int co_fn initial_tokens_confirm(node *n, err_info *err);
