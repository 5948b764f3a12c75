/* secret.h: the cluster's secret, and when a node requires it of its peers (gossip/trust.h).
 *
 * A node that is new, or alone, requires it from its first start with passwords. A member of a ring
 * that had none admits everyone until all members require one and have stored the same; it then
 * records that it has closed. In the same way it accepts a former secret until all members have the
 * current one, and opens again once none requires any.
 *
 * Until then, a node asks all members now and then. One with a better secret sends that on a
 * connection of its own, so only the owner of a member's address gets it. A secret that is fixed
 * never gives way to another node's.
 *
 * Thread: worker 0. Suspend: functions marked co_fn.
 * Manual: docs/operate/security.md, "The cluster's secret".
 */
#pragma once
#include "server/core/node.h"

typedef struct cluster_secret cluster_secret;

/* Call it before messaging starts. */
cluster_secret *secret_new(node *n);
cluster_secret *secret_free(cluster_secret *s); /* NULL is fine; returns NULL */
/* Lets a member ask its peers. It stores no secret, so a new node that its seeds refuse can start
 * again with another. */
int co_fn secret_load(cluster_secret *s, err_info *err);
/* Decides whom the node admits. Call it before the node listens, once the saved peers are known. */
void secret_choose_peers(cluster_secret *s);
/* Call it when the seeds have admitted this node, or it starts without them. */
void co_fn secret_start(cluster_secret *s);

/* Returns the value of cluster_secret for a new node, or ERR_INVALID with the reason. */
int secret_text(const node *n, arena *a, const char **ret, err_info *err);

typedef enum secret_gap {
    SECRET_NO_GAP,
    SECRET_NOT_REQUIRED, /* despite passwords, because of internode_authenticator */
    SECRET_AWAITED,      /* the node admits everyone until all members have the secret */
    SECRET_CHANGING      /* it still accepts a former secret */
} secret_gap;
/* *ret_member: one that the node waits for. A wait is a gap only once such a member is known. */
secret_gap secret_find_gap(const node *n, const char **ret_member);
