#include "tests/unit/coordinator/ring_events.h"

#include "coordinator/recovery/cleanup.h"
#include "coordinator/recovery/recovery.h"
#include "coordinator/stream/rebuild_scope.h"
#include "coordinator/stream/stream.h"
#include "server/membership/cluster.h"
#include "server/membership/leaving.h"
#include "server/membership/membership.h"

char dead_host[UUID_TEXT];
const char *dead_address;

void co_fn run(small_ring *r, unsigned member, const char *text)
{
    check(small_ring_query(r, member, CL_ONE, text) == 0);
}

void co_fn take_down(small_ring *r, unsigned member)
{
    sim_member_crash(&r->members[member], SIM_KILL);
    small_ring_sleep_ms(r, OUTAGE_MS);
}

void co_fn bring_up(small_ring *r, unsigned member)
{
    small_ring_start(r, member);
    small_ring_sleep_ms(r, 5000);
}

void co_fn lose(small_ring *r, unsigned member)
{
    uuid_format(r->members[member].node->host_id, dead_host);
    dead_address = r->members[member].address;
    take_down(r, member);
}

int co_fn remove_dead(node *n, err_info *err)
{
    return leaving_remove(n, dead_host, err);
}

int co_fn assassinate(node *n, err_info *err)
{
    return leaving_assassinate(n, dead_address, err);
}

int co_fn decommission(node *n, err_info *err)
{
    return leaving_decommission(n, true, err);
}

int co_fn await_in_force(node *n, err_info *err)
{
    return membership_await_replication(cluster_membership(n), NULL, err);
}

int co_fn rebuild_all(node *n, err_info *err)
{
    return stream_rebuild(n->coordinator, &(rebuild_scope){0}, err);
}

int co_fn clean_up(node *n, err_info *err)
{
    arena a;
    arena_init(&a, 4096);
    const uuid id = moving_table_id(n);
    int r = cleanup_table(n->coordinator, REQUEST(n->home, &a, err), &id);
    arena_done(&a);
    return r;
}

int keeps_rows(node *n, err_info *err)
{
    (void)err;
    return recovery_keeps_rows(n->coordinator, "m");
}
