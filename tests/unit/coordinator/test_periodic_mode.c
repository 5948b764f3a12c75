/* With commitlog_sync: periodic, one node's power failure loses nothing that a quorum has
 * acknowledged, and no power failure undoes a change of roles or of the schema. */
#include "coordinator/holdings/holdings.h"
#include "tests/unit/coordinator/moving_rows.h"
#include "tests/unit/test_main.h"

#define PERIODIC NO_HINTS "commitlog_sync: periodic\ncommitlog_sync_period: 1000s\n"
#define INCREMENT "UPDATE m.c SET n = n + 1 WHERE k = 1"

enum { MEMBERS = 3, INCREMENTS = 20, FAILURES = 6, SETTLE_MS = 20000 };

static void co_fn run(small_ring *r, unsigned member, consistency cl, const char *text)
{
    check(small_ring_query(r, member, cl, text) == 0);
}

static unsigned causes_of(const small_ring *r, unsigned member)
{
    return r->members[member].node->coordinator->holdings->causes;
}

static void co_fn restart(small_ring *r, unsigned member, unsigned how)
{
    sim_member_crash(&r->members[member], how);
    small_ring_start(r, member);
}

/* Starts the first n members again. */
static void co_fn black_out(small_ring *r, unsigned n)
{
    for (unsigned i = 0; i < MEMBERS; i++)
        sim_member_crash(&r->members[i], SIM_LOSE_UNSYNCED);
    for (unsigned i = 0; i < n; i++)
        small_ring_start(r, i);
    small_ring_sleep_ms(r, SETTLE_MS);
}

/* ---- one node ---- */

/* Only member 0 keeps the rows, and it is down when the others are read. */
static void co_fn lose_one_of_a_quorum(small_ring *r)
{
    moving_create(r, MEMBERS);
    sim_member_crash(&r->members[2], SIM_KILL);
    sim_disk *before = sim_node_copy_disk(r->members[1].host);
    moving_insert(r, CL_QUORUM);
    sim_member_crash(&r->members[1], SIM_LOSE_UNSYNCED);
    sim_node_restore_disk(r->members[1].host, before); /* the failure may have spared all writes */
    sim_disk_free(before);
    sim_member_crash(&r->members[0], SIM_KILL);
    small_ring_start(r, 2);
    small_ring_start(r, 1);
    restart(r, 1, SIM_KILL); /* it must not forget */
    small_ring_sleep_ms(r, SETTLE_MS);
    check(moving_stored(r, 1) < ROWS);
    check(small_ring_query(r, 2, CL_QUORUM, "SELECT k FROM m.t") < 0);
    small_ring_start(r, 0);
    small_ring_sleep_ms(r, SETTLE_MS);
    check(!causes_of(r, 1) && moving_stored(r, 1) == ROWS);
}

static void co_fn increment_around_a_failure(small_ring *r)
{
    for (unsigned i = 0; i < INCREMENTS; i++)
        run(r, 1, CL_ALL, INCREMENT);
    sim_member_crash(&r->members[1], SIM_LOSE_UNSYNCED);
    sim_member_crash(&r->members[2], SIM_KILL); /* which delays the repair */
    small_ring_start(r, 1);
    small_ring_sleep_ms(r, SETTLE_MS);
    run(r, 1, CL_QUORUM, INCREMENT);
    small_ring_start(r, 2);
    small_ring_sleep_ms(r, SETTLE_MS);
}

/* A power failure may spare all unsynced writes, so there are several. */
static void co_fn lose_a_counters_leader(small_ring *r)
{
    moving_create(r, MEMBERS);
    run(r, 0, CL_ONE, "CREATE TABLE m.c (k int PRIMARY KEY, n counter)");
    small_ring_sleep_ms(r, SETTLE_MS);
    for (unsigned i = 0; i < FAILURES; i++)
        increment_around_a_failure(r);
    run(r, 1, CL_ALL, "SELECT CAST(n AS int) FROM m.c WHERE k = 1");
    check(small_ring_int(r, 0) == FAILURES * (INCREMENTS + 1));
}

static void co_fn kill_one_while_one_is_down(small_ring *r)
{
    moving_create(r, MEMBERS);
    moving_insert(r, CL_ALL);
    sim_member_crash(&r->members[2], SIM_KILL);
    restart(r, 1, SIM_KILL);
    check(!causes_of(r, 1) && moving_count(r, 1, CL_QUORUM) == ROWS);
}

/* ---- all nodes ---- */

static void co_fn lose_all(small_ring *r)
{
    moving_create(r, MEMBERS);
    moving_insert(r, CL_ALL);
    check(moving_call(r, 0, moving_flush) == 0);
    black_out(r, MEMBERS);
    for (unsigned i = 0; i < MEMBERS; i++)
        check(!causes_of(r, i) && moving_stored(r, i) == ROWS);
    run(r, 0, CL_QUORUM, "INSERT INTO m.t (k) VALUES (-1) IF NOT EXISTS");
}

static void co_fn lose_all_and_one_for_good(small_ring *r)
{
    sim_member *lost = &r->members[2], *new = &r->members[MEMBERS];
    moving_create(r, MEMBERS);
    moving_insert(r, CL_ALL);
    check(moving_call(r, 0, moving_flush) == 0);
    black_out(r, 2);
    check(moving_count(r, 0, CL_QUORUM) == ROWS);
    run(r, 1, CL_QUORUM, "UPDATE m.t SET v = 0x01 WHERE k = -1 IF EXISTS");
    small_ring_sleep_ms(r, OUTAGE_MS);
    new->config->replace_address_first_boot = lost->address;
    check(sim_member_start(new, 600000000) == 0);
    small_ring_sleep_ms(r, SETTLE_MS);
    check(moving_count(r, 0, CL_ALL) == ROWS);
}

static void co_fn return_alone(small_ring *r)
{
    unsigned served = 0;
    moving_create(r, 1);
    moving_insert(r, CL_ALL);
    check(moving_call(r, 0, moving_flush) == 0);
    black_out(r, 1);
    for (unsigned k = 0; k < ROWS; k++) {
        autofree char *select = xprintf("SELECT k FROM m.t WHERE k = %u", k);
        served += small_ring_query(r, 0, CL_ONE, select) == 0;
    }
    check(served > 0 && served == moving_stored(r, 0));
}

/* Logins go on while the nodes wait for the third one. */
static void co_fn change_roles_and_schema(small_ring *r)
{
    run(r, 0, CL_ONE,
        "ALTER KEYSPACE system_auth WITH replication = {'class': 'SimpleStrategy', "
        "'replication_factor': 3}");
    small_ring_sleep_ms(r, OUTAGE_MS);
    run(r, 0, CL_ONE, "CREATE TABLE ks.last (k int PRIMARY KEY)");
    run(r, 0, CL_ONE, "CREATE ROLE kept");
    run(r, 0, CL_ONE, "CREATE ROLE dropped");
    run(r, 0, CL_ONE, "DROP ROLE dropped");
    black_out(r, 2);
    check(causes_of(r, 0) & CAUSE_POWER_FAILURE);
    check(small_ring_select(r, 0, CL_QUORUM,
                            "SELECT role FROM system_auth.roles WHERE role = 'kept'") == 1);
    check(small_ring_select(r, 0, CL_QUORUM,
                            "SELECT role FROM system_auth.roles WHERE role = 'dropped'") == 0);
    run(r, 1, CL_QUORUM, "INSERT INTO ks.last (k) VALUES (1)");
}

RING_TEST(a_quorum_read_misses_no_row, PERIODIC, lose_one_of_a_quorum)
RING_TEST(a_counter_loses_no_increment, PERIODIC, lose_a_counters_leader)
RING_TEST(a_killed_node_serves_at_once, PERIODIC, kill_one_while_one_is_down)
RING_TEST(the_ring_serves_after_all_have_lost_power, PERIODIC, lose_all)
RING_TEST(also_if_one_must_be_replaced, PERIODIC, lose_all_and_one_for_good)
RING_TEST(an_only_replica_serves_alone, PERIODIC, return_alone)
RING_TEST(roles_and_schema_survive, SMALL_RING_LOGINS PERIODIC, change_roles_and_schema)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_quorum_read_misses_no_row),
        cmocka_unit_test(a_counter_loses_no_increment),
        cmocka_unit_test(a_killed_node_serves_at_once),
        cmocka_unit_test(the_ring_serves_after_all_have_lost_power),
        cmocka_unit_test(also_if_one_must_be_replaced),
        cmocka_unit_test(an_only_replica_serves_alone),
        cmocka_unit_test(roles_and_schema_survive),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
