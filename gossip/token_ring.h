/* token_ring.h: the sorted tokens of a ring, shared between its snapshots.
 *
 * Few gossip updates change the tokens, so snapshots of the ring share the large parts: each
 * endpoint's token list, and the sorted array of all tokens.
 *
 * Owner:  reference counted. Thread: immutable, any.
 */
#pragma once
#include <stdatomic.h>

#include "base/bytes.h"
#include "model/token.h"

typedef struct token_list {
    atomic_int refs;
    unsigned n;
    bytes tokens[]; /* sorted; their bytes follow the array */
} token_list;

/* Copies and sorts the tokens. */
token_list *token_list_new(const bytes *tokens, unsigned n);
token_list *token_list_ref(token_list *l);
token_list *token_list_unref(token_list *l); /* NULL is fine; returns NULL */

typedef struct ring_token {
    bytes token;
    uint16_t endpoint;
} ring_token;

typedef struct token_ring {
    atomic_int refs;
    unsigned n;
    ring_token *tokens;
    uint64_t *heads; /* each token's first eight bytes, for the search; most tokens have no more */
    unsigned n_lists;
    token_list *lists[]; /* by endpoint; NULL: it owns no tokens in this ring */
} token_ring;

/* Takes references to the lists. */
token_ring *token_ring_new(token_list *const *lists, unsigned n);
token_ring *token_ring_ref(token_ring *t);
token_ring *token_ring_unref(token_ring *t); /* returns NULL */
bool token_ring_has_lists(const token_ring *t, token_list *const *lists, unsigned n);
/* The index of the first token >= `token`, or t->n if there is none. */
unsigned token_ring_find(const token_ring *t, bytes token);
