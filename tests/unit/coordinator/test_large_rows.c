/* A row that many writes have made larger than any one of them may be reaches a replica that lacks
 * it. In the simulator, a mutation is large from 96 KiB on. */
#include "coordinator/holdings/holdings.h"
#include "coordinator/repair/repair.h"
#include "tests/unit/coordinator/moving_rows.h"
#include "tests/unit/test_main.h"

enum { ABSENT = 2, WRITES = 8, VALUE_BYTES = 30 << 10 };

static int co_fn write_value(small_ring *r, unsigned element, size_t size)
{
    buf text = {0};
    buf_printf(&text, "UPDATE m.t SET v[%u] = '%0*d' WHERE k = 1%c", element, (int)size, 0, 0);
    int result = small_ring_query(r, 0, CL_QUORUM, (const char *)text.p);
    buf_done(&text);
    return result;
}

static void co_fn write_without_one(small_ring *r)
{
    check(small_ring_query(r, 0, CL_ONE,
                           "CREATE KEYSPACE m WITH replication = "
                           "{'class': 'SimpleStrategy', 'replication_factor': 3}") == 0);
    check(small_ring_query(r, 0, CL_ONE,
                           "CREATE TABLE m.t (k int PRIMARY KEY, v map<int, text>)") == 0);
    sim_member_crash(&r->members[ABSENT], SIM_KILL);
    for (unsigned i = 0; i < WRITES; i++)
        check(write_value(r, i, VALUE_BYTES) == 0);
    small_ring_start(r, ABSENT);
    small_ring_sleep_ms(r, 10000);
    check(moving_stored(r, ABSENT) == 0);
}

/* The row is whole, also after a replay of the commit log. */
static void co_fn check_arrived(small_ring *r)
{
    sim_member_crash(&r->members[ABSENT], SIM_KILL);
    small_ring_start(r, ABSENT);
    sim_member_crash(&r->members[0], SIM_KILL);
    sim_member_crash(&r->members[1], SIM_KILL);
    check(small_ring_select(r, ABSENT, CL_ONE, "SELECT v FROM m.t WHERE k = 1") == 1);
    check(r->last.rows.values[0].n > WRITES * VALUE_BYTES);
}

static void co_fn read_it(small_ring *r)
{
    write_without_one(r);
    check(small_ring_query(r, 0, CL_ALL, "SELECT v FROM m.t WHERE k = 1") == 0);
    check_arrived(r);
}

static int co_fn repair(node *n, err_info *err)
{
    repair_status status = {0};
    unsigned number;
    int r = repair_begin(n->coordinator, &(repair_request){"m"}, &number, err);
    while (r == 0 && status.state == REPAIR_RUNNING) {
        env_sleep_us(n->home, 100000);
        r = repair_find(n->coordinator, number, &status, err);
    }
    return r == 0 && status.state == REPAIR_DONE;
}

static void co_fn repair_it(small_ring *r)
{
    write_without_one(r);
    check(moving_call(r, 0, repair) == 1);
    check_arrived(r);
}

static int owe_all(node *n, err_info *err)
{
    (void)err;
    holdings_lack_all(n->coordinator, CAUSE_LOST_WRITES, KEY_RANGES_ALL);
    return 0;
}

static void co_fn fetch_it(small_ring *r)
{
    write_without_one(r);
    moving_call(r, ABSENT, owe_all);
    small_ring_sleep_ms(r, 20000);
    check(!r->members[ABSENT].node->coordinator->holdings->causes);
    check(write_value(r, WRITES, WRITES * VALUE_BYTES) < 0); /* one value is still limited */
    check_arrived(r);
}

RING_TEST(by_a_read_repair, NO_HINTS, read_it)
RING_TEST(by_a_repair, NO_HINTS, repair_it)
RING_TEST(by_a_fetch, NO_HINTS, fetch_it)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(by_a_read_repair),
        cmocka_unit_test(by_a_repair),
        cmocka_unit_test(by_a_fetch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
