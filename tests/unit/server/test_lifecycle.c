/* The transitions of a node's state. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "runtime/sched.h"
#include "server/core/node.h"
#include "tests/unit/test_main.h"

/* The states that can follow, in any number of steps, as a bit set. */
static unsigned reachable_from(node_state from)
{
    unsigned found = 1u << from;
    for (unsigned step = 0; step < NODE_STATES; step++)
        for (node_state a = 0; a < NODE_STATES; a++)
            for (node_state b = 0; b < NODE_STATES; b++)
                found |= (unsigned)(found >> a & 1 && lifecycle_allows(a, b)) << b;
    return found;
}

static void every_state_follows_the_start_and_leads_to_a_stop(void **unused)
{
    (void)unused;
    assert_int_equal(reachable_from(NODE_STARTING), (1u << NODE_STATES) - 1);
    for (node_state s = 0; s < NODE_STOPPING; s++)
        assert_true(lifecycle_allows(s, NODE_STOP_CLIENTS) != lifecycle_allows(s, NODE_STOPPING));
}

static void a_node_never_returns_to_the_cluster(void **unused)
{
    (void)unused;
    for (node_state s = NODE_LEFT; s < NODE_STATES; s++)
        assert_int_equal(reachable_from(s) & ((1u << NODE_LEFT) - 1), 0);
}

static void a_drain_overtakes_a_move(void **unused)
{
    static const node_state path[] = {NODE_ANNOUNCED, NODE_NORMAL, NODE_MOVING, NODE_DRAIN_CLIENTS};
    sched scheduler;
    node n = {
        .magic = NODE_MAGIC, .home = &(env){.sched = &scheduler}, .lifecycle = lifecycle_new()};
    (void)unused;
    sched_init(&scheduler, 0, false);
    for (size_t i = 0; i < sizeof path / sizeof *path; i++)
        node_enter(&n, path[i]);
    assert_false(node_advance(&n, NODE_MOVING, NODE_NORMAL));
    assert_string_equal(node_mode_name(&n), "DRAINING");
    assert_true(node_is_in_cluster(&n) && !node_is_steady(&n));
    assert_true(node_advance(&n, NODE_DRAIN_CLIENTS, NODE_DRAINING));
    assert_false(node_is_in_cluster(&n));
    lifecycle_free(n.lifecycle);
    sched_done(&scheduler);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_state_follows_the_start_and_leads_to_a_stop),
        cmocka_unit_test(a_node_never_returns_to_the_cluster),
        cmocka_unit_test(a_drain_overtakes_a_move),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
