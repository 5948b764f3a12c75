/* spaces.c: the keyspaces, and when the manual excuses them from their guarantees. */
#include <stdio.h>

#include "base/must.h"
#include "tests/sim/everything/nodetool.h"

const char *space_replication(const world *w, const space *k, char *ret, size_t size)
{
    if (!k->by_dc)
        snprintf(ret, size, "{'class': 'SimpleStrategy', 'replication_factor': %u}", k->factors[0]);
    else if (!k->factors[0] || !k->factors[1])
        snprintf(ret, size, "{'class': 'NetworkTopologyStrategy', '%s': %u}",
                 w->dc_names[!k->factors[0]], space_replicas(k));
    else
        snprintf(ret, size, "{'class': 'NetworkTopologyStrategy', '%s': %u, '%s': %u}",
                 w->dc_names[0], k->factors[0], w->dc_names[1], k->factors[1]);
    return ret;
}

unsigned space_replicas(const space *k)
{
    return k->factors[0] + k->factors[1];
}

bool space_promises(const space *k, int64_t begin_us)
{
    return begin_us > k->promised_us;
}

void co_fn space_begin_disturbance(world *w, space *k, bool excused)
{
    k->owes_repair = true;
    k->disturbances++;
    if (!excused)
        return;
    k->promised_us = NEVER;
    AWAIT(w, !k->transactions);
}

void space_end_disturbance(world *w, space *k)
{
    must(k->disturbances);
    k->disturbances--;
    k->disturbed_us = world_now(w);
}

static bool co_fn repair_on_all(world *w, const space *k)
{
    EACH_HOST (w, h)
        if (h->role == HOST_MEMBER && !nodetool_repair(h, "keyspace=%s", k->name))
            return false;
    return true;
}

void co_fn space_repair(world *w, space *k)
{
    for (;; world_sleep(w, 5 * SECOND)) {
        AWAIT(w, !k->disturbances && !w->ring_changes.running && world_schema_agrees(w));
        int64_t began_us = world_now(w);
        if (repair_on_all(w, k) && !k->disturbances && k->disturbed_us <= began_us &&
            !activity_ran_since(&w->ring_changes, began_us + 1))
            break;
    }
    sim_say(w->sim, "%s is repaired on all nodes", k->name);
    k->owes_repair = false;
    k->promised_us = k->promised_us == NEVER ? world_now(w) : k->promised_us;
}
