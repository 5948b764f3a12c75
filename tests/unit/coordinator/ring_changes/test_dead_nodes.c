/* Statements and ring changes while nodes are down: what goes on, what waits, and what the client
 * is told. */
#include "server/membership/cluster.h"
#include "server/membership/leaving.h"
#include "server/membership/membership.h"
#include "tests/unit/coordinator/moving_rows.h"
#include "tests/unit/test_main.h"

static void co_fn run(small_ring *r, const char *statement)
{
    check(small_ring_query(r, 0, CL_ONE, statement) == 0);
}

/* Whether a warning of the last statement contains the text. */
static bool has_warned(const small_ring *r, const char *text)
{
    for (unsigned i = 0; i < r->last.n_warnings; i++)
        if (memmem(r->last.warnings[i].p, r->last.warnings[i].n, text, strlen(text)))
            return true;
    return false;
}

static void co_fn crash(small_ring *r, unsigned first, unsigned last)
{
    for (unsigned i = first; i <= last; i++)
        sim_member_crash(&r->members[i], SIM_KILL);
    small_ring_sleep_ms(r, OUTAGE_MS);
}

static int co_fn await_in_force(node *n, err_info *err)
{
    return membership_await_replication(cluster_membership(n), "m", err);
}

/* ---- one node ---- */

static void co_fn alter_with_all_nodes(small_ring *r)
{
    moving_create(r, 1);
    moving_insert(r, CL_ONE);
    moving_alter(r, 0, 3);
    check(!r->last.n_warnings);
}

static void co_fn alter_without_the_only_replica(small_ring *r)
{
    moving_create(r, 1);
    moving_insert(r, CL_ONE);
    crash(r, 2, 2);
    moving_alter(r, 0, 3);
    check(has_warned(r, "cannot come into force") && has_warned(r, r->members[2].address));
    check(moving_call(r, 0, await_in_force) == ERR_UNAVAILABLE);
    moving_alter(r, 0, 1);
    check(!r->last.n_warnings);
}

static void co_fn alter_without_one_of_two_replicas(small_ring *r)
{
    moving_create(r, 2);
    moving_insert(r, CL_ALL);
    crash(r, 2, 2);
    moving_alter(r, 0, 3);
    check(has_warned(r, "first waits") && has_warned(r, r->members[2].address));
    check(moving_call(r, 0, await_in_force) == 0);
}

static void co_fn create_without_tables(small_ring *r)
{
    run(r, "CREATE KEYSPACE m WITH replication = "
           "{'class': 'SimpleStrategy', 'replication_factor': 1}");
}

static void co_fn alter_without_tables(small_ring *r)
{
    create_without_tables(r);
    crash(r, 2, 2);
    moving_alter(r, 0, 3);
    check(!r->last.n_warnings && moving_call(r, 1, moving_factor) == 3);
    run(r, "CREATE TABLE m.t (k int PRIMARY KEY, v blob)");
    moving_insert(r, CL_QUORUM);
    small_ring_start(r, 2);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(moving_call(r, 2, moving_factor) == 3 && moving_stored(r, 2) == ROWS);
}

/* The nodes that are down may have created tables. */
static void co_fn alter_without_tables_in_a_minority(small_ring *r)
{
    create_without_tables(r);
    crash(r, 1, 2);
    moving_alter(r, 0, 3);
    check(has_warned(r, "a majority") && has_warned(r, "nodetool assassinate"));
    check(moving_call(r, 0, moving_factor) == 1);
}

static void co_fn create_a_view(small_ring *r)
{
    crash(r, 2, 2);
    run(r, "CREATE MATERIALIZED VIEW ks.by_c AS SELECT * FROM ks.t "
           "WHERE k IS NOT NULL AND c IS NOT NULL PRIMARY KEY (c, k)");
    check(has_warned(r, "ks.by_c") && has_warned(r, r->members[2].address));
}

/* ---- roles ---- */

static void co_fn start_fourth(void *arg)
{
    check(sim_member_start(&((small_ring *)arg)->members[3], INT32_MAX) == 0);
}

/* Returns whether a node joins while the only replica of some of its roles is down. */
static bool co_fn joins_beside_a_dead_node(small_ring *r)
{
    small_ring_fix_tokens(r, 4);
    small_ring_start(r, 0);
    run(r, "ALTER KEYSPACE system_auth WITH replication = "
           "{'class': 'SimpleStrategy', 'replication_factor': 1}");
    for (unsigned i = 1; i < 3; i++)
        small_ring_start(r, i);
    crash(r, 2, 2);
    env_spawn(sim_env(r->sim), start_fourth, r);
    small_ring_sleep_ms(r, 2 * OUTAGE_MS);
    const bool has_joined = sim_member_serves(&r->members[3]);
    small_ring_start(r, 2);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(sim_member_serves(&r->members[3]));
    return has_joined;
}

static void co_fn join_with_roles(small_ring *r)
{
    r->logs_in = true;
    check(!joins_beside_a_dead_node(r));
}

static void co_fn join_without_roles(small_ring *r)
{
    check(joins_beside_a_dead_node(r));
}

/* ---- a data center ---- */

static const unsigned THREE_AND_TWO[] = {0, 0, 0, 1, 1}, TWO_AND_TWO[] = {0, 0, 1, 1};

static void co_fn set_replication(small_ring *r, const char *verb, const char *factors)
{
    char *text autofree = xprintf(
        "%s KEYSPACE m WITH replication = {'class': 'NetworkTopologyStrategy', %s}", verb, factors);
    run(r, text);
}

/* The last two members are the data center 1. */
static void co_fn lose_a_data_center(small_ring *r, const char *factors)
{
    const unsigned n = r->members->cluster->options.n;
    for (unsigned i = 0; i < n; i++)
        small_ring_start(r, i);
    set_replication(r, "CREATE", factors);
    run(r, "CREATE TABLE m.t (k int PRIMARY KEY, v blob)");
    moving_insert(r, CL_ALL);
    crash(r, n - 2, n - 1);
}

static void co_fn drop_most_replicas(small_ring *r)
{
    lose_a_data_center(r, "'0': 1, '1': 2");
    set_replication(r, "ALTER", "'0': 2");
    check(has_warned(r, "first waits"));
    check(moving_call(r, 0, await_in_force) == 0);
    check(moving_stored(r, 0) + moving_stored(r, 1) + moving_stored(r, 2) == 2 * ROWS);
    moving_each(r, CL_ALL, "DELETE FROM m.t WHERE k = %u", 0, 2);
    small_ring_start(r, 3);
    small_ring_start(r, 4);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(moving_count(r, 3, CL_ONE) == ROWS / 2 && moving_count(r, 4, CL_ALL) == ROWS / 2);
}

static void co_fn drop_all_replicas(small_ring *r)
{
    lose_a_data_center(r, "'1': 2");
    set_replication(r, "ALTER", "'0': 2");
    check(has_warned(r, "cannot come into force") && has_warned(r, r->members[4].address));
    small_ring_sleep_ms(r, 2 * OUTAGE_MS);
    check(moving_call(r, 0, await_in_force) == ERR_UNAVAILABLE);
}

static int co_fn assassinate_last(node *n, err_info *err)
{
    return leaving_assassinate(n, n->ring->endpoints[n->ring->n_endpoints - 1].address, err);
}

static int co_fn remove_last(node *n, err_info *err)
{
    char host[UUID_TEXT];
    uuid_format(n->ring->endpoints[n->ring->n_endpoints - 1].host_id, host);
    return leaving_remove(n, host, err);
}

static void co_fn drop_half_of_the_nodes(small_ring *r)
{
    lose_a_data_center(r, "'0': 2, '1': 2");
    set_replication(r, "ALTER", "'0': 2");
    check(has_warned(r, "nodetool assassinate for 1 of them"));
    check(moving_call(r, 0, assassinate_last) == 0);
    check(moving_call(r, 0, remove_last) == 0);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(moving_call(r, 0, await_in_force) == 0);
    check(moving_count(r, 0, CL_ALL) == ROWS);
}

/* The rows are in a data center that no longer exists under its name. */
static void co_fn alter_after_a_rename(small_ring *r)
{
    run(r, "CREATE KEYSPACE m WITH replication = "
           "{'class': 'NetworkTopologyStrategy', 'datacenter1': 3}");
    run(r, "CREATE TABLE m.t (k int PRIMARY KEY, v blob)");
    moving_insert(r, CL_ALL);
    crash(r, 0, 2);
    for (unsigned i = 0; i < 3; i++) {
        r->members[i].config->dc = "DC1";
        r->members[i].config->ignore_dc = true;
        small_ring_start(r, i);
    }
    small_ring_sleep_ms(r, 10000);
    set_replication(r, "ALTER", "'DC1': 3");
    check(!r->last.n_warnings && moving_call(r, 0, await_in_force) == 0);
    check(small_ring_query(r, 0, CL_ALL, "INSERT INTO m.t (k) VALUES (0)") == 0);
}

#define CLUSTER_TEST(name, story, ...)                                                             \
    static void name(void **state)                                                                 \
    {                                                                                              \
        (void)state;                                                                               \
        small_ring_run_unstarted((sim_cluster_options){.num_tokens = 8, __VA_ARGS__}, story);      \
    }

RING_TEST(a_healthy_ring_has_no_warning, NULL, alter_with_all_nodes)
RING_TEST(a_blocked_change_names_the_dead_node, NULL, alter_without_the_only_replica)
RING_TEST(a_delayed_change_names_the_dead_node, NULL, alter_without_one_of_two_replicas)
RING_TEST(a_keyspace_without_tables_changes_at_once, NULL, alter_without_tables)
RING_TEST(a_minority_does_not_know_all_tables, NULL, alter_without_tables_in_a_minority)
RING_TEST(a_new_view_names_the_dead_node, "materialized_views_enabled: true\n", create_a_view)
RING_TEST(a_placement_without_replicas_can_change, NULL, alter_after_a_rename)
CLUSTER_TEST(a_join_waits_for_the_roles, join_with_roles, .n = 4,
             .config = "authenticator: PasswordAuthenticator\n")
CLUSTER_TEST(a_join_does_not_wait_for_unused_roles, join_without_roles, .n = 4)
CLUSTER_TEST(a_dead_data_center_can_be_dropped, drop_most_replicas, .n = 5,
             .region_of = THREE_AND_TWO)
CLUSTER_TEST(the_only_replicas_are_waited_for, drop_all_replicas, .n = 5,
             .region_of = THREE_AND_TWO)
CLUSTER_TEST(the_advice_restores_a_majority, drop_half_of_the_nodes, .n = 4,
             .region_of = TWO_AND_TWO)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_healthy_ring_has_no_warning),
        cmocka_unit_test(a_blocked_change_names_the_dead_node),
        cmocka_unit_test(a_delayed_change_names_the_dead_node),
        cmocka_unit_test(a_keyspace_without_tables_changes_at_once),
        cmocka_unit_test(a_minority_does_not_know_all_tables),
        cmocka_unit_test(a_new_view_names_the_dead_node),
        cmocka_unit_test(a_placement_without_replicas_can_change),
        cmocka_unit_test(a_join_waits_for_the_roles),
        cmocka_unit_test(a_join_does_not_wait_for_unused_roles),
        cmocka_unit_test(a_dead_data_center_can_be_dropped),
        cmocka_unit_test(the_only_replicas_are_waited_for),
        cmocka_unit_test(the_advice_restores_a_majority),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
