/* token_ring.h: the tokens of a ring in their order, as long as they are the same.
 *
 * Few things that gossip tells change who has which token, so snapshots of the ring share what is
 * large: each endpoint's tokens, and all of them in one order.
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
    bytes tokens[]; /* sorted; what they are follows */
} token_list;

/* Copies and sorts them. */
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
    uint64_t *heads; /* the first eight bytes of each, for the search: all there is, of most */
    unsigned n_lists;
    token_list *lists[]; /* of each endpoint; NULL: it has no place in this one */
} token_ring;

/* Takes references to the lists. */
token_ring *token_ring_new(token_list *const *lists, unsigned n);
token_ring *token_ring_ref(token_ring *t);
token_ring *token_ring_unref(token_ring *t); /* returns NULL */
bool token_ring_has_lists(const token_ring *t, token_list *const *lists, unsigned n);
/* Index of the first token >= t; n: there is none. */
unsigned token_ring_find(const token_ring *t, bytes token);
