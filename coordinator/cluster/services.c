/* The services that front ends reach through the coordinator. */
#include "coordinator/internal.h"

const node_info *coordinator_info(coordinator *c)
{
    return c->info;
}

storage *coordinator_storage(coordinator *c)
{
    return c->storage;
}

struct hints *coordinator_hints(coordinator *c)
{
    return c->hints;
}
