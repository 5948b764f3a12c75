/* The replication of system_auth follows the ring, until an operator sets it. */
#include "model/schema/options/auth_replication.h"
#include "server/membership/cluster.h"
#include "server/membership/leaving.h"
#include "server/membership/membership.h"
#include "tests/unit/coordinator/moving_rows.h"
#include "tests/unit/test_main.h"

enum { ROLES = 20, SETTLE_MS = 20000 };
#define ONE_REPLICA                                                                                \
    "ALTER KEYSPACE system_auth WITH replication = "                                               \
    "{'class': 'SimpleStrategy', 'replication_factor': 1}"

static void co_fn run(small_ring *r, const char *statement)
{
    check(small_ring_query(r, 0, CL_ONE, statement) == 0);
}

/* The first member has the roles before the others start. */
static void co_fn start_with_roles(small_ring *r, unsigned members)
{
    r->logs_in = true;
    small_ring_start(r, 0);
    for (unsigned i = 0; i < ROLES; i++) {
        autofree char *create = xprintf("CREATE ROLE r%u", i);
        run(r, create);
    }
    for (unsigned i = 1; i < members; i++)
        small_ring_start(r, i);
}

/* The factor that is in force on a member, and that its clients see. */
static int factor_in(const small_ring *r, unsigned member, const char *dc)
{
    schema *s = coordinator_newest_schema(r->members[member].node->coordinator);
    const keyspace *ks = schema_keyspace(s, AUTH_KEYSPACE);
    check(replication_equal(ks->placed, ks->wanted));
    const int factor = dc ? replication_in_dc(ks->placed, dc) : replication_total(ks->placed);
    schema_unref(s);
    return factor;
}

/* The statement reads the roles as a login does, and no cache has them. */
static void co_fn check_roles(small_ring *r, unsigned member)
{
    check(small_ring_query(r, member, CL_ONE, "LIST ROLES") == 0);
    check(r->last.rows.n_rows == ROLES + 1);
}

static void co_fn take_down(small_ring *r, unsigned member)
{
    sim_member_crash(&r->members[member], SIM_KILL);
    small_ring_sleep_ms(r, OUTAGE_MS);
}

static int co_fn remove_dead(node *n, err_info *err)
{
    char host[UUID_TEXT] = "";
    for (unsigned i = 0; i < n->ring->n_endpoints; i++)
        if (!n->ring->endpoints[i].alive)
            uuid_format(n->ring->endpoints[i].host_id, host);
    return leaving_remove(n, host, err);
}

static int co_fn decommission(node *n, err_info *err)
{
    return leaving_decommission(n, false, err);
}

/* As a cleanup, a repair and a rebuild do. */
static int co_fn await_replication(node *n, err_info *err)
{
    return membership_await_replication(cluster_membership(n), NULL, err);
}

/* ---- one data center ---- */

static void co_fn grow_and_lose_each_node(small_ring *r)
{
    start_with_roles(r, 1);
    for (unsigned i = 1; i < 4; i++) {
        small_ring_start(r, i);
        check(factor_in(r, i, NULL) == (i == 1 ? 2 : 3));
    }
    for (unsigned lost = 3; lost > 0; lost--) {
        take_down(r, lost);
        check_roles(r, 0);
        check(moving_call(r, 0, remove_dead) == 0);
        check(factor_in(r, 0, NULL) == (int)lost);
        check_roles(r, 0);
    }
    run(r, "DROP ROLE r0");
}

static void co_fn restart_one_of_two(small_ring *r)
{
    start_with_roles(r, 2);
    for (unsigned i = 0; i < 2; i++) {
        sim_member_crash(&r->members[i], SIM_KILL);
        check_roles(r, 1 - i);
        small_ring_start(r, i);
    }
}

static void co_fn replace_one_of_two(small_ring *r)
{
    start_with_roles(r, 2);
    take_down(r, 0);
    r->members[2].config->replace_address_first_boot = r->members[0].address;
    small_ring_start(r, 2);
    take_down(r, 1);
    check_roles(r, 2);
}

static void co_fn leave_without_a_pause(small_ring *r)
{
    start_with_roles(r, 3);
    check(moving_call(r, 2, decommission) == 0 && moving_call(r, 1, decommission) == 0);
    check_roles(r, 0);
    check(moving_call(r, 0, await_replication) == 0 && factor_in(r, 0, NULL) == 1);
    small_ring_start(r, 3);
    check(factor_in(r, 3, NULL) == 2);
    take_down(r, 0);
    check_roles(r, 3);
}

static void co_fn start_two_seeds(small_ring *r)
{
    r->logs_in = true;
    small_ring_start(r, 0);
    small_ring_start(r, 1);
    run(r, "CREATE ROLE first");
    check(moving_call(r, 0, await_replication) == 0 && factor_in(r, 0, NULL) == 2);
}

static void co_fn lose_a_node_before_the_change(small_ring *r)
{
    start_with_roles(r, 3);
    check(moving_call(r, 2, decommission) == 0);
    take_down(r, 1);
    small_ring_start(r, 1);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(moving_call(r, 0, await_replication) == 0 && factor_in(r, 0, NULL) == 2);
    check_roles(r, 1);
}

/* ---- two data centers ---- */

static const unsigned TWO_AND_ONE[] = {0, 0, 1, 1};

static void co_fn add_and_lose_a_data_center(small_ring *r)
{
    start_with_roles(r, 3);
    check(factor_in(r, 2, "0") == 2 && factor_in(r, 2, "1") == 1);
    take_down(r, 2);
    check_roles(r, 0);
    r->members[3].config->replace_address_first_boot = r->members[2].address;
    small_ring_start(r, 3);
    check_roles(r, 3);
    take_down(r, 3);
    check(moving_call(r, 1, remove_dead) == 0 && factor_in(r, 1, NULL) == 2);
    run(r, "DROP ROLE r0");
}

static void co_fn leave_the_first_data_center(small_ring *r)
{
    start_with_roles(r, 3);
    check(moving_call(r, 0, decommission) == 0 && moving_call(r, 1, decommission) == 0);
    check_roles(r, 2);
    check(moving_call(r, 2, await_replication) == 0 && factor_in(r, 2, NULL) == 1);
    check_roles(r, 2);
}

/* ---- the operator ---- */

static void co_fn keep_the_first_replication(small_ring *r)
{
    start_with_roles(r, 1);
    run(r, ONE_REPLICA);
    for (unsigned i = 1; i < 3; i++)
        small_ring_start(r, i);
    small_ring_sleep_ms(r, SETTLE_MS);
    for (unsigned i = 0; i < 3; i++)
        check(factor_in(r, i, NULL) == 1);
}

static void co_fn alter_durable_writes(small_ring *r)
{
    start_with_roles(r, 2);
    run(r, "ALTER KEYSPACE system_auth WITH durable_writes = true");
    small_ring_start(r, 2);
    check(factor_in(r, 2, NULL) == 3);
}

static void co_fn alter_during_the_change(small_ring *r)
{
    r->logs_in = true;
    small_ring_start(r, 0);
    small_ring_start(r, 1);
    run(r, "CREATE ROLE first");
    moving_await_step(r, 0, STEP_STREAMING);
    run(r, ONE_REPLICA);
    small_ring_sleep_ms(r, SETTLE_MS);
    check(factor_in(r, 0, NULL) == 1 && factor_in(r, 1, NULL) == 1);
    check(small_ring_select(r, 1, CL_ONE, "LIST ROLES") == 2);
}

static void co_fn require_no_login(small_ring *r)
{
    small_ring_sleep_ms(r, SETTLE_MS);
    check(factor_in(r, 0, NULL) == 1);
}

#define ROLES_TEST(name, story, ...)                                                               \
    static void name(void **state)                                                                 \
    {                                                                                              \
        (void)state;                                                                               \
        small_ring_run_unstarted((sim_cluster_options){.n = 4, .num_tokens = 4, __VA_ARGS__},      \
                                 story);                                                           \
    }
#define ONE_DC .config = SMALL_RING_LOGINS
#define TWO_DCS                                                                                    \
    .config = SMALL_RING_LOGINS "endpoint_snitch: RackInferringSnitch\n", .region_of = TWO_AND_ONE

ROLES_TEST(one_lost_node_loses_no_role, grow_and_lose_each_node, ONE_DC)
ROLES_TEST(either_of_two_nodes_reads_the_roles, restart_one_of_two, ONE_DC)
ROLES_TEST(one_of_two_nodes_is_replaced, replace_one_of_two, ONE_DC)
ROLES_TEST(decommissions_lower_the_factor, leave_without_a_pause, ONE_DC)
ROLES_TEST(the_first_role_starts_the_change, start_two_seeds, ONE_DC)
ROLES_TEST(the_change_outlasts_an_outage, lose_a_node_before_the_change, ONE_DC)
ROLES_TEST(a_data_center_comes_and_goes, add_and_lose_a_data_center, TWO_DCS)
ROLES_TEST(the_roles_outlast_their_data_center, leave_the_first_data_center, TWO_DCS)
ROLES_TEST(an_operator_can_keep_one_replica, keep_the_first_replication, ONE_DC)
ROLES_TEST(durable_writes_sets_no_replication, alter_durable_writes, ONE_DC)
ROLES_TEST(a_concurrent_statement_wins, alter_during_the_change, ONE_DC)
RING_TEST(a_ring_without_logins_does_not_change, NULL, require_no_login)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_lost_node_loses_no_role),
        cmocka_unit_test(either_of_two_nodes_reads_the_roles),
        cmocka_unit_test(one_of_two_nodes_is_replaced),
        cmocka_unit_test(decommissions_lower_the_factor),
        cmocka_unit_test(the_first_role_starts_the_change),
        cmocka_unit_test(the_change_outlasts_an_outage),
        cmocka_unit_test(a_data_center_comes_and_goes),
        cmocka_unit_test(the_roles_outlast_their_data_center),
        cmocka_unit_test(an_operator_can_keep_one_replica),
        cmocka_unit_test(durable_writes_sets_no_replication),
        cmocka_unit_test(a_concurrent_statement_wins),
        cmocka_unit_test(a_ring_without_logins_does_not_change),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
