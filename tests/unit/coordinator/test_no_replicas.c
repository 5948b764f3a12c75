/* Nothing counts as written to a keyspace that has no replica. */
#include "tests/unit/coordinator/moving_rows.h"
#include "tests/unit/test_main.h"

static void co_fn write_at_all(small_ring *r)
{
    moving_create(r, 0);
    check(small_ring_query(r, 0, CL_ALL, "INSERT INTO m.t (k) VALUES (1)") == ERR_UNAVAILABLE);
}

static void co_fn leave_a_batch_half_written(small_ring *r)
{
    moving_create(r, 0);
    check(small_ring_query(r, 0, CL_ANY,
                           "BEGIN BATCH INSERT INTO ks.t (k, c) VALUES (1, 1); "
                           "INSERT INTO m.t (k) VALUES (1); APPLY BATCH") < 0);
    check(small_ring_select(r, 0, CL_ALL, "SELECT k FROM ks.t") == 1);
    small_ring_sleep_ms(r, OUTAGE_MS);
    moving_alter(r, 0, 3);
    small_ring_sleep_ms(r, 2 * OUTAGE_MS);
    check(moving_count(r, 0, CL_ALL) == 1);
}

RING_TEST(a_write_at_all_needs_a_replica, NULL, write_at_all)
RING_TEST(a_logged_batch_waits_for_replicas, NULL, leave_a_batch_half_written)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_at_all_needs_a_replica),
        cmocka_unit_test(a_logged_batch_waits_for_replicas),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
