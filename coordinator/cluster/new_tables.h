/* new_tables.h: replicated system tables that earlier releases do not have.
 *
 * Nothing writes to them until all nodes are upgraded, so repair can leave them out until then.
 */
#pragma once
#include "base/must.h"
#include "gossip/ring.h"
#include "model/schema/schema.h"

static inline bool ring_knows_table(const ring *r, const table *t)
{
    static const char *const added[] = {"cidr_groups", "cidr_permissions", "identity_to_role",
                                        "ilion_paging_keys"};
    bool is_added = false;
    for (size_t i = 0; i < ARRAY_LEN(added); i++)
        is_added |= !strcmp(t->keyspace, "system_auth") && !strcmp(t->name, added[i]);
    return !is_added || ring_has_feature(r, FEATURE_ADDED_AUTH_TABLES);
}
