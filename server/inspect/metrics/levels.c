#include "server/inspect/metrics/levels.h"

#include "cql/auth/levels.h"

/* Fills `ret` with each service level's usage, and returns the number of entries. Without the
 * refresh here, only client requests would renew the node's copy of the levels, so an idle node
 * would show a dropped level forever. A node that knows no level reads nothing. */
unsigned co_fn node_list_levels(node *n, env *e, arena *a,
                                share_usage ret[static 1 + SHARE_LEVELS_MAX])
{
    if (!shares_list_usage(n->coordinator, a, ret))
        return 0;
    level_cache_resolve(n->cql, e, &(roles){0}, a);
    return shares_list_usage(n->coordinator, a, ret);
}
