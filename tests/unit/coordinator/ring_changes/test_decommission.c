/* What a decommission waits for, and what it refuses. */
#include "coordinator/derived/queue/build_queue.h"
#include "coordinator/hints/hints.h"
#include "coordinator/internal.h"
#include "server/membership/leaving.h"
#include "tests/unit/coordinator/moving_rows.h"
#include "tests/unit/test_main.h"

static void co_fn run(small_ring *r, const char *statement)
{
    check(small_ring_query(r, 0, CL_ONE, statement) == 0);
}

static int co_fn decommission(node *n, err_info *err)
{
    return leaving_decommission(n, false, err);
}

/* ---- beside a dead node ---- */

/* Member i has the i-th token. */
static void co_fn start_in_token_order(small_ring *r)
{
    static const char *tokens[] = {"-6000000000000000000", "-2000000000000000000",
                                   "2000000000000000000", "6000000000000000000"};
    for (unsigned i = 0; i < ARRAY_LEN(tokens); i++) {
        r->members[i].config->initial_token = (config_list){&tokens[i], 1};
        small_ring_start(r, i);
    }
    moving_create(r, 2);
    moving_insert(r, CL_ALL);
}

/* Member 2 shares a range with member 3, and gains only ranges of system keyspaces. */
static void co_fn leave_beside_a_dead_replica(small_ring *r)
{
    start_in_token_order(r);
    sim_member_crash(&r->members[2], SIM_KILL);
    check(moving_call(r, 3, decommission) == 0);
    check(moving_count(r, 0, CL_ONE) == ROWS);
    small_ring_start(r, 2);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(moving_stored(r, 0) + moving_stored(r, 1) + moving_stored(r, 2) == 2 * ROWS);
    check(moving_count(r, 2, CL_ALL) == ROWS);
    small_ring_select(r, 2, CL_ALL, "SELECT * FROM system_distributed.view_build_status");
}

static void co_fn leave_beside_a_dead_receiver(small_ring *r)
{
    start_in_token_order(r);
    sim_member_crash(&r->members[1], SIM_KILL);
    check(moving_call(r, 3, decommission) == ERR_UNAVAILABLE);
}

/* ---- the last replicas ---- */

static const unsigned TWO_AND_ONE[] = {0, 0, 1};

/* As with an authenticator, which the test's client cannot log in to. */
static int require_login(node *n, err_info *err)
{
    (void)err;
    n->coordinator->requires_login = true;
    return 0;
}

static void co_fn leave_with_the_only_replicas(small_ring *r)
{
    for (unsigned i = 0; i < 3; i++)
        small_ring_start(r, i);
    run(r, "ALTER KEYSPACE system_auth WITH replication = "
           "{'class': 'NetworkTopologyStrategy', '1': 1}");
    moving_call(r, 2, require_login);
    check(moving_call(r, 2, decommission) == ERR_INVALID);
    run(r, "ALTER KEYSPACE system_auth WITH replication = "
           "{'class': 'NetworkTopologyStrategy', '0': 1, '1': 1}");
    check(moving_call(r, 2, decommission) == 0);
}

/* ---- views ---- */

enum { LEAVER = 2 };
static const uuid SLOW_BUILD = {{1}};

/* The builder waits for the schema of this view, and the later builds wait behind it. */
static int delay_builds(node *n, err_info *err)
{
    (void)err;
    build_queue_add(n->coordinator, &SLOW_BUILD, false);
    return 0;
}

static int resume_builds(node *n, err_info *err)
{
    (void)err;
    build_queue_remove(n->coordinator, &SLOW_BUILD);
    return 0;
}

static void co_fn leave(void *arg)
{
    check(moving_call(arg, LEAVER, decommission) == 0);
}

static void co_fn create_slow_view(small_ring *r)
{
    moving_call(r, LEAVER, delay_builds);
    run(r, "CREATE MATERIALIZED VIEW m.by_v AS SELECT * FROM m.t "
           "WHERE k IS NOT NULL AND v IS NOT NULL PRIMARY KEY (v, k)");
}

static void co_fn prepare_rows(small_ring *r)
{
    run(r, "DROP KEYSPACE ks");
    moving_create(r, 1);
    run(r, "ALTER TABLE m.t WITH gc_grace_seconds = 864000");
    moving_insert(r, CL_ONE);
}

static void co_fn finish_the_view(small_ring *r)
{
    moving_call(r, LEAVER, resume_builds);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(node_get_state(r->members[LEAVER].node) == NODE_DECOMMISSIONED);
    check(small_ring_select(r, 0, CL_ONE, "SELECT k FROM m.by_v") == ROWS);
}

static void co_fn leave_during_a_build(small_ring *r)
{
    prepare_rows(r);
    create_slow_view(r);
    const uint64_t epoch = r->members[0].node->ring->change.epoch;
    env_spawn(sim_env(r->sim), leave, r);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(r->members[0].node->ring->change.epoch == epoch);
    finish_the_view(r);
}

static void co_fn build_during_a_leave(small_ring *r)
{
    prepare_rows(r);
    env_spawn(sim_env(r->sim), leave, r);
    moving_await_step(r, 0, STEP_STREAMING);
    create_slow_view(r);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(node_get_state(r->members[LEAVER].node) == NODE_LEAVING);
    finish_the_view(r);
}

/* ---- hints ---- */

static int pause_hints(node *n, err_info *err)
{
    (void)err;
    hints *h = coordinator_hints(n->coordinator);
    hints_settings s = hints_get(h);
    s.paused = true;
    hints_set(h, &s);
    return 0;
}

static int co_fn hand_over_hints(node *n, err_info *err)
{
    return hints_hand_over(coordinator_hints(n->coordinator), err);
}

/* Member 0 has hints for member 1, and misses the truncation as a node does that has left. */
static int co_fn forget_truncation(coordinator *c, request *rq, const table *t, const void *arg)
{
    (void)rq, (void)arg;
    hints_forget_truncation(coordinator_hints(c), &t->id);
    return 0;
}

static void co_fn hand_over_after_a_truncation(small_ring *r)
{
    moving_call(r, 0, pause_hints);
    sim_member_crash(&r->members[1], SIM_KILL);
    small_ring_sleep_ms(r, OUTAGE_MS);
    moving_each(r, CL_QUORUM, "INSERT INTO ks.t (k, c) VALUES (%u, 0)", 0, 1);
    small_ring_start(r, 1);
    small_ring_sleep_ms(r, 5000);
    run(r, "TRUNCATE ks.t");
    small_ring_call(r, 0, forget_truncation, NULL);
    for (unsigned i = 1; i < 3; i++) {
        sim_member_stop(&r->members[i]);
        small_ring_start(r, i);
    }
    small_ring_sleep_ms(r, 5000);
    check(moving_call(r, 0, hand_over_hints) == 0);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(small_ring_select(r, 1, CL_ALL, "SELECT k FROM ks.t") == 0);
}

#define CLUSTER_TEST(name, story, ...)                                                             \
    static void name(void **state)                                                                 \
    {                                                                                              \
        (void)state;                                                                               \
        small_ring_run_unstarted((sim_cluster_options){.num_tokens = 1, __VA_ARGS__}, story);      \
    }
#define VIEWS "materialized_views_enabled: true\n"

CLUSTER_TEST(a_dead_replica_does_not_block_it, leave_beside_a_dead_replica, .n = 4)
CLUSTER_TEST(a_dead_receiver_blocks_it, leave_beside_a_dead_receiver, .n = 4)
CLUSTER_TEST(the_last_replica_of_the_roles_cannot_leave, leave_with_the_only_replicas, .n = 3,
             .region_of = TWO_AND_ONE)
RING_TEST(it_begins_after_the_view_builds, VIEWS, leave_during_a_build)
RING_TEST(it_ends_after_the_build_of_a_later_view, VIEWS, build_during_a_leave)
RING_TEST(its_hints_do_not_revive_truncated_rows, "auto_repair: {enabled: false}\n",
          hand_over_after_a_truncation)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_dead_replica_does_not_block_it),
        cmocka_unit_test(a_dead_receiver_blocks_it),
        cmocka_unit_test(the_last_replica_of_the_roles_cannot_leave),
        cmocka_unit_test(it_begins_after_the_view_builds),
        cmocka_unit_test(it_ends_after_the_build_of_a_later_view),
        cmocka_unit_test(its_hints_do_not_revive_truncated_rows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
