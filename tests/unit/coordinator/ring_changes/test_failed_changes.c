/* What a failed ring change has streamed are duplicates, so its repetition takes no snapshot. */
#include "coordinator/holdings/holdings.h"
#include "storage/maintenance/import.h"
#include "storage/snapshot/snapshot.h"
#include "tests/unit/coordinator/ring_events.h"
#include "tests/unit/test_main.h"

#define NO_CLEANUP NO_HINTS "auto_cleanup: false\n"

static unsigned co_fn sum(small_ring *r, unsigned members,
                          unsigned co_fn (*of)(small_ring *, unsigned))
{
    unsigned n = 0;
    for (unsigned i = 0; i < members; i++)
        n += of(r, i);
    return n;
}

static void co_fn await_more_than(small_ring *r, unsigned members, unsigned stored)
{
    for (unsigned ms = 0; sum(r, members, moving_stored) <= stored; ms += 10) {
        check(ms < 5 * OUTAGE_MS);
        small_ring_sleep_ms(r, 10);
    }
}

static void co_fn check_one_copy(small_ring *r, unsigned members, unsigned factor)
{
    small_ring_sleep_ms(r, CLEANUP_MS);
    check(moving_count(r, 0, CL_ALL) == ROWS && sum(r, members, moving_stored) == factor * ROWS);
    check(sum(r, members, moving_snapshots) == 0);
    for (unsigned i = 0; i < members; i++)
        check(!moving_call(r, i, keeps_rows));
}

static void co_fn fill_four_nodes(small_ring *r, unsigned factor)
{
    bring_up(r, 3);
    moving_create(r, factor);
    moving_insert(r, CL_ALL);
    moving_limit_streams(r, 16);
}

/* ---- repetitions ---- */

static void co_fn decommission_main(void *n)
{
    decommission(n, &(err_info){0});
}

static void co_fn remove_main(void *n)
{
    remove_dead(n, &(err_info){0});
}

static void co_fn interrupt(small_ring *r, unsigned leader)
{
    sim_member_crash(&r->members[leader], SIM_KILL);
    small_ring_start(r, leader);
    moving_await_step(r, 0, STEP_CANCELLED);
    moving_limit_streams(r, 0);
    small_ring_sleep_ms(r, 2000);
}

static void co_fn repeat_a_decommission(small_ring *r)
{
    fill_four_nodes(r, 2);
    sim_node_run(r->members[3].host, decommission_main, r->members[3].node);
    await_more_than(r, 4, 2 * ROWS);
    interrupt(r, 3);
    check(moving_call(r, 3, decommission) == 0);
    check_one_copy(r, 3, 2);
}

/* Returns the number of rows that the survivors had before. */
static unsigned co_fn fail_a_removal(small_ring *r)
{
    fill_four_nodes(r, 2);
    lose(r, 3);
    const unsigned before = sum(r, 3, moving_stored);
    sim_node_run(r->members[2].host, remove_main, r->members[2].node);
    await_more_than(r, 3, before);
    interrupt(r, 2);
    return before;
}

static void co_fn repeat_a_removal(small_ring *r)
{
    const unsigned before = fail_a_removal(r);
    check(sum(r, 3, moving_stored) > before);
    check(moving_call(r, 2, remove_dead) == 0);
    check_one_copy(r, 3, 2);
}

/* The rows that it has received are also on a node that is lost afterwards. */
static void co_fn remove_another_node(small_ring *r)
{
    fail_a_removal(r);
    lose(r, 2);
    check(moving_call(r, 0, assassinate) == 0);
    small_ring_sleep_ms(r, CLEANUP_MS);
    for (unsigned i = 0; i < 2; i++)
        check(!record_overlaps(holdings_of(r->members[i].node->coordinator, "m"),
                               STATES(RANGE_COPIED), KEY_RANGE_ALL));
}

static void co_fn repeat_an_alter(small_ring *r)
{
    fill_four_nodes(r, 1);
    moving_alter(r, 0, 3);
    await_more_than(r, 4, ROWS);
    moving_alter(r, 0, 1);
    moving_await_step(r, 0, STEP_CANCELLED);
    moving_limit_streams(r, 0);
    moving_alter(r, 0, 3);
    check(moving_call(r, 0, await_in_force) == 0);
    check_one_copy(r, 4, 3);
}

/* The node is down until the others have cancelled its change. */
static void co_fn stream_twice(small_ring *r, unsigned factor)
{
    sim_member *m = &r->members[3];
    check(sim_member_start(m, 0) == ERR_TIMEOUT); /* it goes on joining */
    moving_await_step(r, 0, STEP_STREAMING);
    small_ring_sleep_ms(r, 20000);
    moving_insert(r, CL_ONE);
    check(r->members[0].node->ring->change.step == STEP_STREAMING);
    sim_member_crash(m, SIM_KILL);
    moving_await_step(r, 0, STEP_CANCELLED);
    moving_limit_streams(r, 0);
    small_ring_sleep_ms(r, 2 * OUTAGE_MS);
    bring_up(r, 3);
    small_ring_sleep_ms(r, CLEANUP_MS);
    check(moving_count(r, 0, CL_ALL) == ROWS && moving_snapshots(r, 3) == 0);
    check(moving_stored(r, 0) + moving_stored(r, 1) + moving_stored(r, 3) +
              (m->config->replace_address_first_boot ? 0 : moving_stored(r, 2)) ==
          factor * ROWS);
}

static void co_fn repeat_a_join(small_ring *r)
{
    moving_create(r, 2);
    moving_insert(r, CL_ALL);
    moving_limit_streams(r, 8);
    stream_twice(r, 2);
}

static void co_fn repeat_a_replacement(small_ring *r)
{
    moving_create(r, 3);
    moving_insert(r, CL_ALL);
    take_down(r, 2);
    moving_limit_streams(r, 8);
    r->members[3].config->replace_address_first_boot = r->members[2].address;
    stream_twice(r, 3);
}

/* ---- the counters that automatic cleanup leaves ---- */

static void co_fn grow_with_counters(small_ring *r)
{
    moving_create(r, 2);
    run(r, 0, "CREATE TABLE m.n (k int PRIMARY KEY, n counter)");
    moving_each(r, CL_ALL, "UPDATE m.n SET n = n + 1 WHERE k = %u", 0, 1);
    moving_insert(r, CL_ALL);
    bring_up(r, 3);
    small_ring_sleep_ms(r, 2 * CLEANUP_MS);
}

static void co_fn remove_from_a_grown_ring(small_ring *r)
{
    grow_with_counters(r);
    lose(r, 3);
    check(moving_call(r, 0, remove_dead) == 0);
    check_one_copy(r, 3, 2);
    check(small_ring_select(r, 0, CL_ALL, "SELECT k FROM m.n WHERE n = 1 ALLOW FILTERING") == ROWS);
}

static int co_fn import_own_rows(node *n, err_info *err)
{
    arena a;
    imported done;
    const uuid id = moving_table_id(n);
    arena_init(&a, 4096);
    check(snapshot_take(n->storage, &id, "own", true, err) == 0);
    const char *directory =
        arena_printf(&a, "%s/snapshots/own", storage_directory(n->storage, &id, &a));
    check(storage_import(n->storage, REQUEST(n->home, &a, err), &id,
                         &(import_options){directory, .quick = true, .copy = true}, &done) == 0);
    arena_done(&a);
    return (int)done.files;
}

static void co_fn import_into_a_grown_ring(small_ring *r)
{
    grow_with_counters(r);
    for (unsigned i = 0; i < 4; i++)
        check(moving_call(r, i, import_own_rows) > 0);
    small_ring_sleep_ms(r, CLEANUP_MS);
    for (unsigned i = 0; i < 4; i++)
        check(!moving_call(r, i, keeps_rows));
}

/* The copies that the node has yet to clean up are in the files. */
static void co_fn import_foreign_rows(small_ring *r)
{
    unsigned keepers = 0;
    grow_with_counters(r);
    for (unsigned i = 0; i < 3; i++)
        check(moving_call(r, i, import_own_rows) > 0);
    small_ring_sleep_ms(r, CLEANUP_MS);
    for (unsigned i = 0; i < 3; i++)
        keepers += moving_call(r, i, keeps_rows);
    check(keepers);
}

#define TESTS(X)                                                                                   \
    X(a_repeated_decommission_takes_no_snapshot, NO_HINTS, repeat_a_decommission)                  \
    X(nor_does_a_removal, NO_HINTS, repeat_a_removal)                                              \
    X(nor_does_an_alter, NO_HINTS, repeat_an_alter)                                                \
    X(nor_does_a_join, NO_HINTS, repeat_a_join)                                                    \
    X(nor_does_a_replacement, NO_HINTS, repeat_a_replacement)                                      \
    X(duplicates_are_kept_when_another_owner_is_lost, NO_HINTS, remove_another_node)               \
    X(a_removal_takes_no_snapshot_of_old_counters, NO_HINTS, remove_from_a_grown_ring)             \
    X(an_import_of_own_rows_makes_no_leftovers, NO_HINTS, import_into_a_grown_ring)                \
    X(an_import_of_foreign_rows_does, NO_CLEANUP, import_foreign_rows)

TESTS(RING_TEST)

TEST_MAIN()
{
#define X(name, ...) cmocka_unit_test(name),
    const struct CMUnitTest tests[] = {TESTS(X)};
#undef X
    return cmocka_run_group_tests(tests, NULL, NULL);
}
