/* new_tables.h: the replicated system table that the previous release does not have.
 *
 * Nothing writes to it until all nodes are upgraded, so its replicas are equal until then.
 */
#pragma once
#include "gossip/ring.h"
#include "model/schema/schema.h"

static inline bool ring_knows_table(const ring *r, const table *t)
{
    return strcmp(t->name, "ilion_service_levels") != 0 ||
           strcmp(t->keyspace, "system_auth") != 0 || !ring_find_earlier(r, RELEASE_0_8);
}
