/* secret_file.h: the secrets that a node has stored or is configured with.
 *
 * They have a file of their own, so that no query, snapshot or backup contains them.
 *
 * Thread: worker 0. Format: docs/internals/formats.md, "cluster secret".
 */
#pragma once
#include "gossip/trust.h"
#include "server/core/node.h"

/* Of two secrets, the members agree on the one with the higher rank. The numbers are on the wire.
 */
typedef enum secret_rank {
    RANK_NONE,
    RANK_RANDOM,
    RANK_PASSWORD, /* derived from initial_superuser_password */
    RANK_FIXED     /* cluster_secret names it, or all members have had it */
} secret_rank;

typedef struct secret_list {
    secret_key at[INTERNODE_PROOFS_MAX]; /* the current one, and then former ones */
    unsigned n;
    secret_rank rank; /* of the current one */
} secret_list;

/* Makes a secret the current one. The oldest may have to go. */
void secret_list_push(secret_list *l, const secret_key *secret, secret_rank rank);
/* A file that is missing gives an empty list. So does a damaged one, with a warning. */
int co_fn secret_file_read(node *n, secret_list *ret, err_info *err);
int co_fn secret_file_write(node *n, const secret_list *l, err_info *err);
/* Makes a list of one random secret. */
void secret_list_make_up(env *e, secret_list *ret);
/* Pushes the secret that a configured text stands for. */
int co_fn secret_list_derive(node *n, const key_engine *engine, const char *text, secret_rank rank,
                             secret_list *l, err_info *err);
