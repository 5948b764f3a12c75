/* The services that front ends reach through the coordinator. */
#include "coordinator/internal.h"

const node_info *coordinator_info(coordinator *c)
{
    return c->info;
}

bool coordinator_is_expendable(const coordinator *c, const char *keyspace)
{
    return keyspace_is_system(keyspace) &&
           !(c->requires_login && strcmp(keyspace, "system_auth") == 0);
}

storage *coordinator_storage(coordinator *c)
{
    return c->storage;
}

struct hints *coordinator_hints(coordinator *c)
{
    return c->hints;
}
