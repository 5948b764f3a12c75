/* predecessor.h: the member that has the node_name of an empty node, and whether auto_replace may
 * replace it. No operator has declared that member dead, so the checks are stricter than those of
 * cassandra.replace_address.
 *
 * Thread: worker 0. Errors: ERR_INVALID, with advice for the operator.
 */
#pragma once
#include "server/core/node.h"

/* Call it after the shadow round. Sets *ret to the endpoint of the ring that this node must
 * replace, or to NULL if no member has its name. */
int predecessor_find(const node *n, const ring *r, const endpoint **ret, err_info *err);
/* Call it once the node has its peers and their schema. Watches the predecessor for some seconds.
 * Fails if it is alive, or if it may have acknowledged writes that no live replica has. */
int co_fn predecessor_check(node *n, uuid host, err_info *err);
