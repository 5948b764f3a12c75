/* A scan fetches its rows from one replica, and digests from the others. Replicas with the same
 * writes have equal digests. */
#include "tests/unit/coordinator/moving_rows.h"
#include "tests/unit/test_main.h"

enum { ABSENT = 2, VALUES = 20, VALUE_BYTES = 4000, AGREEING_SCANS = 16 };

static void co_fn write_value(small_ring *r, unsigned key, consistency cl)
{
    autofree char *text =
        xprintf("INSERT INTO m.t (k, v) VALUES (%u, 0x%0*d)", key, 2 * VALUE_BYTES, 0);
    check(small_ring_query(r, 0, cl, text) == 0);
}

static void co_fn fill(small_ring *r)
{
    moving_create(r, 3);
    for (unsigned i = 0; i < VALUES; i++)
        write_value(r, i, CL_ALL);
}

/* Returns how many replicas have sent their rows to the coordinator. */
static unsigned co_fn count_senders(small_ring *r, size_t rows)
{
    const uint64_t before = sim_get_stats(r->sim).bytes;
    check(small_ring_query(r, 0, CL_ALL, "SELECT k FROM m.t") == 0);
    check(r->last.rows.n_rows == rows);
    return (unsigned)((sim_get_stats(r->sim).bytes - before) / (VALUES * VALUE_BYTES));
}

static void co_fn scan_around_a_mismatch(small_ring *r)
{
    fill(r);
    check(count_senders(r, VALUES) == 0);
    sim_member_crash(&r->members[ABSENT], SIM_KILL);
    write_value(r, VALUES, CL_QUORUM);
    small_ring_start(r, ABSENT);
    small_ring_sleep_ms(r, 10000);
    check(moving_stored(r, ABSENT) == VALUES);
    check(count_senders(r, VALUES + 1) == 2);
    check(moving_stored(r, ABSENT) == VALUES + 1);
    for (unsigned i = 0; i < AGREEING_SCANS; i++)
        check(count_senders(r, VALUES + 1) == 2);
    check(count_senders(r, VALUES + 1) == 0);
}

/* Compaction turns the expired cells of one replica into tombstones. */
static void co_fn expire_and_compact_one(small_ring *r)
{
    moving_create(r, 3);
    check(small_ring_query(r, 0, CL_ONE, "ALTER TABLE m.t WITH gc_grace_seconds = 864000") == 0);
    check(small_ring_query(r, 0, CL_ALL, "INSERT INTO m.t (k, v) VALUES (1, 0x01) USING TTL 1") ==
          0);
    check(moving_call(r, 1, moving_flush) == 0);
    small_ring_sleep_ms(r, 3000);
    check(moving_call(r, 1, moving_compact_node) == 0);
}

static uint64_t co_fn count_mismatches(small_ring *r)
{
    check(small_ring_query(r, 0, CL_ALL, "SELECT * FROM m.t WHERE k = 1") == 0);
    check(small_ring_query(r, 0, CL_ALL, "SELECT * FROM m.t") == 0 && r->last.rows.n_rows == 0);
    return coordinator_blocking_repairs(r->members[0].node->coordinator);
}

static void co_fn read_expired_cells(small_ring *r)
{
    expire_and_compact_one(r);
    check(count_mismatches(r) == 0);
}

RING_TEST(an_expired_cell_equals_its_tombstone, NO_HINTS, read_expired_cells)
RING_TEST(only_a_mismatch_fetches_rows, NO_HINTS, scan_around_a_mismatch)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_mismatch_fetches_rows),
        cmocka_unit_test(an_expired_cell_equals_its_tombstone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
