/* Gossip is switched off, by the operator or by a failed disk, around a node's own ring change. */
#include "gossip/gossiper.h"
#include "server/core/lifecycle.h"
#include "server/listen/listen.h"
#include "server/membership/cluster.h"
#include "server/membership/leaving.h"
#include "tests/unit/coordinator/small_ring.h"

enum { LEAVER = 2 };

typedef int co_fn node_fn(node *n, err_info *err);

typedef struct command {
    node *node;
    node_fn *fn;
    err_info err;
    int result;
    bool done;
} command;

static void co_fn command_main(void *arg)
{
    command *c = arg;
    c->result = c->fn(c->node, &c->err);
    c->done = true;
}

static void start(small_ring *r, command *c, node_fn *fn)
{
    *c = (command){r->members[LEAVER].node, fn};
    sim_node_run(r->members[LEAVER].host, command_main, c);
}

static int co_fn finish(small_ring *r, const command *c)
{
    for (unsigned ms = 0; !c->done; ms += 10) {
        check(ms < 120000);
        small_ring_sleep_ms(r, 10);
    }
    return c->result;
}

static int co_fn run(small_ring *r, command *c, node_fn *fn)
{
    start(r, c, fn);
    return finish(r, c);
}

static int co_fn decommission(node *n, err_info *err)
{
    return leaving_decommission(n, true, err);
}

static int co_fn fail_disk(node *n, err_info *err)
{
    err_set(err, ERR_IO, "the test's disk failure");
    node_retire(n, err);
    return 0;
}

static void co_fn start_leaving(small_ring *r, command *c)
{
    start(r, c, decommission);
    while (node_get_state(c->node) != NODE_LEAVING)
        small_ring_sleep_ms(r, 1);
}

static void co_fn leave_without_gossip(small_ring *r)
{
    command c;
    check(run(r, &c, cluster_gossip_off) == 0);
    check(run(r, &c, decommission) == ERR_INVALID && strstr(c.err.text, "enablegossip"));
    check(run(r, &c, cluster_gossip_on) == 0);
    small_ring_sleep_ms(r, 5000);
    check(run(r, &c, decommission) == 0);
}

static void co_fn stop_gossip_while_leaving(small_ring *r)
{
    command leaving, c;
    start_leaving(r, &leaving);
    check(run(r, &c, cluster_gossip_off) == ERR_INVALID);
    check(finish(r, &leaving) == 0);
}

static void set_cut(small_ring *r, bool cut)
{
    for (unsigned i = 0; i < LEAVER; i++) {
        sim_link_get(r->members[i].host, r->members[LEAVER].host)->cut = cut;
        sim_link_get(r->members[LEAVER].host, r->members[i].host)->cut = cut;
    }
}

static void co_fn fail_disk_while_leaving(small_ring *r)
{
    command leaving, c;
    start_leaving(r, &leaving);
    run(r, &c, fail_disk);
    small_ring_sleep_ms(r, 500);
    check(node_get_state(c.node) == NODE_LEAVING && !listeners_are_open(c.node, PORTS_ALL));
    set_cut(r, true); /* so the others cancel the change */
    small_ring_sleep_ms(r, 60000);
    set_cut(r, false);
    check(finish(r, &leaving) < 0);
    check(!gossiper_running(c.node->gossiper));
}

static void a_ring_change_needs_gossip(void **state)
{
    (void)state;
    small_ring_run(NULL, leave_without_gossip);
}

static void gossip_stays_on_during_a_ring_change(void **state)
{
    (void)state;
    small_ring_run(NULL, stop_gossip_while_leaving);
}

static void a_disk_failure_during_a_ring_change_stops_the_service(void **state)
{
    (void)state;
    small_ring_run(NULL, fail_disk_while_leaving);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_ring_change_needs_gossip),
        cmocka_unit_test(gossip_stays_on_during_a_ring_change),
        cmocka_unit_test(a_disk_failure_during_a_ring_change_stops_the_service),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
