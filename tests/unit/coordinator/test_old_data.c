/* Rows that a node has from an earlier ownership or a failed change, and rows that only it has. */
#include "coordinator/recovery/recovery.h"
#include "server/core/state.h"
#include "server/membership/leaving.h"
#include "tests/unit/coordinator/ring_events.h"
#include "tests/unit/test_main.h"

#define NO_CLEANUP NO_HINTS "auto_cleanup: false\n"

static void co_fn decommission_main(void *n)
{
    decommission(n, &(err_info){0});
}

static void co_fn delete_half(small_ring *r)
{
    moving_each(r, CL_ALL, "DELETE FROM m.t WHERE k = %u", 0, 2);
    moving_compact(r);
}

static unsigned co_fn sum(small_ring *r, unsigned members,
                          unsigned co_fn (*of)(small_ring *, unsigned))
{
    unsigned n = 0;
    for (unsigned i = 0; i < members; i++)
        n += of(r, i);
    return n;
}

/* ---- failed changes ---- */

/* The leaving node dies when the others have received some of its rows. */
static void co_fn fail_a_decommission(small_ring *r)
{
    moving_create(r, 1);
    moving_insert(r, CL_ONE);
    moving_limit_streams(r, 16);
    sim_node_run(r->members[2].host, decommission_main, r->members[2].node);
    while (sum(r, 3, moving_stored) == ROWS)
        small_ring_sleep_ms(r, 10);
    sim_member_crash(&r->members[2], SIM_KILL);
    small_ring_start(r, 2);
    moving_await_step(r, 0, STEP_CANCELLED);
    moving_limit_streams(r, 0);
}

static void co_fn decommission_twice(small_ring *r)
{
    fail_a_decommission(r);
    delete_half(r);
    check(moving_call(r, 2, decommission) == 0);
    check(moving_count(r, 0, CL_QUORUM) == ROWS / 2 && sum(r, 2, moving_snapshots) == 0);
}

static void co_fn clean_up_a_failed_decommission(small_ring *r)
{
    fail_a_decommission(r);
    small_ring_sleep_ms(r, CLEANUP_MS);
    check(!moving_call(r, 0, keeps_rows) && !moving_call(r, 1, keeps_rows));
    check(sum(r, 3, moving_stored) == ROWS && sum(r, 3, moving_snapshots) == 0);
}

static void co_fn delete_during_a_join(small_ring *r)
{
    moving_create(r, 1);
    moving_insert(r, CL_ONE);
    moving_compact(r);
    moving_limit_streams(r, 8);
    check(sim_member_start(&r->members[3], 0) == ERR_TIMEOUT); /* it goes on joining */
    moving_await_step(r, 0, STEP_STREAMING);
    small_ring_sleep_ms(r, 7000); /* the senders have read the rows */
    r->members[3].node = r->members[3].process;
    delete_half(r);
    check(r->members[0].node->ring->change.step == STEP_STREAMING);
    moving_limit_streams(r, 0);
    moving_await_step(r, 0, STEP_DONE);
    check(moving_count(r, 0, CL_QUORUM) == ROWS / 2);
}

/* ---- earlier ownership ---- */

static void co_fn join_without_a_member(small_ring *r)
{
    moving_create(r, 3);
    moving_insert(r, CL_ALL);
    sim_member_crash(&r->members[2], SIM_KILL);
    small_ring_sleep_ms(r, OUTAGE_MS);
    sim_member_start(&r->members[3], 5 * OUTAGE_MS * INT64_C(1000));
    check(sim_member_serves(&r->members[3]));
}

static void co_fn miss_a_join(small_ring *r)
{
    join_without_a_member(r);
    small_ring_start(r, 2);
}

static void co_fn clean_up_after_an_absence(small_ring *r)
{
    miss_a_join(r);
    small_ring_sleep_ms(r, 2 * CLEANUP_MS);
    check(moving_stored(r, 2) == ROWS && moving_call(r, 2, keeps_rows));
    check(!moving_call(r, 0, keeps_rows) && moving_call(r, 2, clean_up) == 0);
    small_ring_sleep_ms(r, 5000);
    check(sum(r, 4, moving_stored) == 3 * ROWS && sum(r, 4, moving_snapshots) == 1);
    check(!moving_call(r, 2, keeps_rows));
}

/* The owners lack rows that this node has, and may have purged their tombstones. */
static void co_fn keep_rows_that_the_owners_lack(small_ring *r)
{
    join_without_a_member(r);
    moving_each(r, CL_QUORUM, "DELETE FROM m.t WHERE k = %u", 0, 1);
    moving_compact(r);
    small_ring_start(r, 2);
    small_ring_sleep_ms(r, 2 * CLEANUP_MS);
    check(moving_stored(r, 2) == ROWS && moving_snapshots(r, 2) == 0);
    check(moving_call(r, 2, clean_up) == 0);
    check(moving_stored(r, 2) < ROWS && moving_snapshots(r, 2) == 1);
    check(sum(r, 4, moving_stored) == moving_stored(r, 2));
}

static void co_fn regain_after_an_absence(small_ring *r)
{
    miss_a_join(r);
    small_ring_sleep_ms(r, 5000);
    delete_half(r);
    check(moving_call(r, 3, decommission) == 0);
    check(moving_stored(r, 2) == ROWS / 2 && moving_snapshots(r, 2) == 1);
}

/* Leaves only a malformed ledger of release 0.5.0. */
static int co_fn damage_ledger(node *n, err_info *err)
{
    const int r = state_put(n, "holdings", BYTES_NULL, err);
    return r < 0 ? r : state_put(n, "ledger", BYTES_LIT("\1\1\1\1m\0\0\0\0\0\0\0\0\0\7"), err);
}

/* As after an upgrade, the node does not know where its foreign rows are from. */
static void co_fn regain_without_a_ledger(small_ring *r)
{
    moving_create(r, 1);
    moving_insert(r, CL_ONE);
    small_ring_start(r, 3);
    small_ring_sleep_ms(r, 5000);
    for (unsigned i = 0; i < 3; i++) {
        check(moving_call(r, i, damage_ledger) == 0);
        sim_member_crash(&r->members[i], SIM_KILL);
        small_ring_start(r, i);
    }
    small_ring_sleep_ms(r, 5000);
    delete_half(r);
    check(moving_call(r, 3, decommission) == 0);
    check(moving_count(r, 0, CL_ONE) == ROWS / 2 && sum(r, 3, moving_snapshots) > 0);
}

/* ---- a join without streaming ---- */

static void co_fn join_without_streaming(small_ring *r)
{
    r->members[3].config->auto_bootstrap = false;
    small_ring_start(r, 3);
    small_ring_sleep_ms(r, 5000);
}

static void co_fn rebuild_the_only_replica(small_ring *r)
{
    moving_create(r, 1);
    moving_insert(r, CL_ONE);
    join_without_streaming(r);
    check(moving_count(r, 0, CL_ONE) < ROWS);
    delete_half(r);
    sim_member_crash(&r->members[3], SIM_KILL);
    small_ring_start(r, 3); /* it compacts before it knows the ring */
    small_ring_sleep_ms(r, 5000);
    check(moving_call(r, 3, rebuild_all) == 0);
    for (unsigned i = 0; i < 3; i++)
        check(moving_call(r, i, clean_up) == 0);
    check(moving_count(r, 0, CL_ONE) == ROWS / 2 && sum(r, 4, moving_stored) == ROWS / 2);
}

static int co_fn check_leaving(node *n, err_info *err)
{
    return recovery_check_leaving(n->coordinator, err);
}

static int co_fn decommission_if_safe(node *n, err_info *err)
{
    return leaving_decommission(n, false, err);
}

static void co_fn leave_before_a_rebuild(small_ring *r)
{
    moving_create(r, 1);
    moving_insert(r, CL_ONE);
    join_without_streaming(r);
    unsigned owner = 0;
    while (owner < 3 && moving_call(r, owner, check_leaving) == 0)
        owner++;
    check(owner < 3 && moving_call(r, owner, decommission_if_safe) == ERR_INVALID);
    check(moving_call(r, 3, rebuild_all) == 0);
    small_ring_sleep_ms(r, 5000);
    check(moving_call(r, owner, decommission_if_safe) == 0);
    check(moving_count(r, 3, CL_ONE) == ROWS);
}

/* Repeats the check until a node has left the ring. */
static int co_fn keep_checking(node *n, err_info *err)
{
    const transition *t;
    int r;
    do {
        env_sleep_us(n->home, 200);
        r = check_leaving(n, err);
        t = &n->ring->change;
    } while (r == 0 && !(t->kind == TRANSITION_LEAVE && t->step == STEP_DONE));
    return r;
}

/* The record of a node's ranges lags behind each step of a ring change for a moment. */
static void co_fn ask_to_leave_during_a_change(small_ring *r)
{
    moving_create(r, 3);
    moving_insert(r, CL_ALL);
    small_ring_start(r, 3); /* the others keep its rows */
    sim_node_run(r->members[2].host, decommission_main, r->members[2].node);
    check(moving_call(r, 0, keep_checking) == 0);
}

static void co_fn rebuild_beside_a_stale_replica(small_ring *r)
{
    moving_create(r, 3);
    sim_member_crash(&r->members[2], SIM_KILL);
    moving_insert(r, CL_QUORUM);
    small_ring_start(r, 2);
    join_without_streaming(r);
    sim_member_crash(&r->members[1], SIM_KILL);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(moving_call(r, 3, rebuild_all) == ERR_UNAVAILABLE);
    small_ring_start(r, 1);
    small_ring_sleep_ms(r, 5000);
    check(moving_call(r, 3, rebuild_all) == 0);
    check(moving_count(r, 3, CL_QUORUM) == ROWS);
}

RING_TEST(a_failed_decommission_revives_no_row, NO_CLEANUP, decommission_twice)
RING_TEST(the_rows_of_a_failed_change_are_cleaned_up, NO_HINTS, clean_up_a_failed_decommission)
RING_TEST(a_joining_node_purges_no_tombstone, NO_HINTS, delete_during_a_join)
RING_TEST(a_node_that_was_away_names_its_leftovers, NO_HINTS, clean_up_after_an_absence)
RING_TEST(only_a_command_gives_up_rows_that_the_owners_lack, NO_HINTS,
          keep_rows_that_the_owners_lack)
RING_TEST(a_node_that_was_away_revives_no_row, NO_CLEANUP, regain_after_an_absence)
RING_TEST(rows_of_unknown_origin_go_to_a_snapshot, NO_CLEANUP, regain_without_a_ledger)
RING_TEST(a_rebuild_asks_the_former_owners, NO_HINTS, rebuild_the_only_replica)
RING_TEST(the_only_copy_does_not_leave, NO_HINTS, leave_before_a_rebuild)
RING_TEST(the_steps_of_another_change_refuse_no_decommission, NO_CLEANUP,
          ask_to_leave_during_a_change)
RING_TEST(a_rebuild_needs_every_quorum, NO_HINTS, rebuild_beside_a_stale_replica)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_failed_decommission_revives_no_row),
        cmocka_unit_test(the_rows_of_a_failed_change_are_cleaned_up),
        cmocka_unit_test(a_joining_node_purges_no_tombstone),
        cmocka_unit_test(a_node_that_was_away_names_its_leftovers),
        cmocka_unit_test(only_a_command_gives_up_rows_that_the_owners_lack),
        cmocka_unit_test(a_node_that_was_away_revives_no_row),
        cmocka_unit_test(rows_of_unknown_origin_go_to_a_snapshot),
        cmocka_unit_test(a_rebuild_asks_the_former_owners),
        cmocka_unit_test(the_only_copy_does_not_leave),
        cmocka_unit_test(the_steps_of_another_change_refuse_no_decommission),
        cmocka_unit_test(a_rebuild_needs_every_quorum),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
