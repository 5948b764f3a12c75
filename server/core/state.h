/* state.h: what a node remembers of itself between starts (host id, tokens, generation), as rows
 * of system.ilion_state. */
#pragma once
#include "server/core/node.h"

/* Not empty while the node has the random tokens of its first start, which an allocation may
 * replace. Data of earlier releases lacks this row, so such a node keeps its tokens. */
#define STATE_TOKENS_PROVISIONAL "tokens_provisional"

/* Sets *ret to BYTES_NULL if the key was never written. */
int co_fn state_get(node *n, const char *key, arena *a, bytes *ret, err_info *err);
int co_fn state_put(node *n, const char *key, bytes value, err_info *err);
int co_fn state_put_tokens(node *n, const bytes *tokens, unsigned count, err_info *err);
/* Fails as state_identity would with this initial_token at a first start. */
int state_check_initial_tokens(const config *c, partitioner p, err_info *err);
/* Reads, or chooses and stores, host id, tokens and generation; sets *ret to this node's
 * endpoint. */
int co_fn state_identity(node *n, arena *a, endpoint *ret, err_info *err);
/* The generation that this data directory announced last; 0: none. */
int co_fn state_last_generation(node *n, arena *a, int32_t *ret, err_info *err);
/* Puts the node's identity into an SSTable if it is only in the commit log, so that it outlasts the
 * loss of a segment. */
void co_fn state_secure_identity(node *n);
/* Sets this node's next gossip generation. It is stored before it is announced. */
int co_fn state_set_generation(node *n, int32_t generation, err_info *err);
/* Stores the current generation again, after a full disk prevented that. */
int co_fn state_save_generation(node *n, err_info *err);
/* Whether this release stored the last generation, given the values of the keys "gossip_generation"
 * and "release". */
bool state_is_of_this_release(bytes generation, bytes release);
/* The release that stored a generation last, as far as it has recorded itself. A node that has
 * never run counts as this release's. */
int co_fn state_last_release(node *n, arena *a, release_number *ret, err_info *err);
/* Writes the system keyspaces' own rows into system_schema, for clients that list them; only when
 * they differ from what was written before, or some are missing. */
int co_fn state_system_schema(node *n, err_info *err);
