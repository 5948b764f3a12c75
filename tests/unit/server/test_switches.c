/* Gossip is switched off, by the operator or by a failed disk, around a node's start or
 * its own ring change. */
#include "gossip/gossiper.h"
#include "server/core/lifecycle.h"
#include "server/listen/listen.h"
#include "server/membership/cluster.h"
#include "server/membership/leaving.h"
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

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

static bool sees_all_up(const node *n)
{
    bool up = true;
    for (unsigned i = 0; i < n->ring->n_endpoints; i++)
        up &= n->ring->endpoints[i].alive;
    return up;
}

/* The node hears of a restart from a third one, and its ECHO gets no answer. */
static void co_fn stop_gossip_during_an_echo(small_ring *r)
{
    command c;
    sim_member_stop(&r->members[1]);
    sim_cut(r->members[1].host, r->members[LEAVER].host, true);
    small_ring_start(r, 1);
    small_ring_sleep_ms(r, 500);
    check(run(r, &c, cluster_gossip_off) == 0 && !sees_all_up(c.node));
    sim_cut(r->members[1].host, r->members[LEAVER].host, false);
    check(run(r, &c, cluster_gossip_on) == 0);
    small_ring_sleep_ms(r, 60000);
    check(sees_all_up(c.node));
}

static void co_fn fail_disk_in_state(small_ring *r, unsigned member, node_state state)
{
    sim_member *m = &r->members[member];
    check(sim_member_start(m, 0) == ERR_TIMEOUT); /* it goes on starting */
    while (!m->process || node_get_state(m->process) != state)
        env_sleep_us(sim_env(r->sim), 10);
    command c = {m->process, fail_disk};
    sim_node_run(m->host, command_main, &c);
    small_ring_sleep_ms(r, 10000);
    check(!gossiper_running(c.node->gossiper) && !listeners_are_open(c.node, PORTS_ALL));
}

static void co_fn fail_disks_while_starting(small_ring *r)
{
    sim_member_stop(&r->members[2]);
    fail_disk_in_state(r, 2, NODE_STARTING);
    fail_disk_in_state(r, 3, NODE_JOINING);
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

static void a_disk_failure_during_a_start_or_a_join_stops_the_service(void **state)
{
    (void)state;
    small_ring_run(NULL, fail_disks_while_starting);
}

static void enablegossip_repeats_an_unanswered_echo(void **state)
{
    (void)state;
    small_ring_run(NULL, stop_gossip_during_an_echo);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_ring_change_needs_gossip),
        cmocka_unit_test(enablegossip_repeats_an_unanswered_echo),
        cmocka_unit_test(gossip_stays_on_during_a_ring_change),
        cmocka_unit_test(a_disk_failure_during_a_start_or_a_join_stops_the_service),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
