/* Automatic repair takes tables by deadline, and a long repair delays no table with less time. */
#include "coordinator/repair/repair.h"
#include "server/core/node.h"
#include "tests/unit/coordinator/moving_rows.h"
#include "tests/unit/test_main.h"

/* The first repairs begin early in a round of m.t, so its next one is several seconds later. */
#define SOON "auto_repair: {initial_scheduler_delay: 63s, core_share: 0.01}\n"
enum { GRACE_S = 20, SLOW_DISK = 3000 };

static bool is_repairing(const small_ring *r, const char *keyspace)
{
    const table *t = repair_automatic_table(r->members[0].node->coordinator);
    return t && !strcmp(t->keyspace, keyspace);
}

/* m.t comes after ks.t in the schema. */
static void co_fn create_urgent_table(small_ring *r)
{
    char text[80];
    moving_create(r, 3);
    snprintf(text, sizeof text, "ALTER TABLE m.t WITH gc_grace_seconds = %d", GRACE_S);
    check(small_ring_query(r, 0, CL_ONE, text) == 0);
    moving_insert(r, CL_ALL);
    moving_each(r, CL_ALL, "INSERT INTO ks.t (k, c) VALUES (%u, 0)", 0, 1);
}

static void co_fn await_first_table(small_ring *r)
{
    while (!is_repairing(r, "ks") && !is_repairing(r, "m"))
        small_ring_sleep_ms(r, 1);
}

static void co_fn by_deadline(small_ring *r)
{
    create_urgent_table(r);
    await_first_table(r);
    check(is_repairing(r, "m"));
}

static void co_fn by_priority(small_ring *r)
{
    create_urgent_table(r);
    check(small_ring_query(r, 0, CL_ONE, "ALTER TABLE ks.t WITH auto_repair = {'priority': 1}") ==
          0);
    await_first_table(r);
    check(is_repairing(r, "ks"));
}

/* The long pause that follows slow work stands in for a large table. No session of m.t may run
 * meanwhile, or it would get such a pause too. */
static void co_fn beside_a_long_repair(small_ring *r)
{
    sim_node *host = r->members[0].host;
    create_urgent_table(r);
    while (!is_repairing(r, "ks"))
        small_ring_sleep_ms(r, 1);
    sim_node_slow(host, 1, SLOW_DISK);
    small_ring_sleep_ms(r, 2000);
    sim_node_slow(host, 1, 1);
    small_ring_sleep_ms(r, 2000 * GRACE_S);
    check(is_repairing(r, "ks"));
    const int age_s = moving_call(r, 0, moving_repair_age_s);
    check(age_s >= 0 && age_s < GRACE_S);
}

RING_TEST(the_earliest_deadline_comes_first, SOON, by_deadline)
RING_TEST(a_priority_comes_before_a_deadline, SOON, by_priority)
RING_TEST(a_short_grace_does_not_wait_for_a_long_repair, SOON, beside_a_long_repair)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_earliest_deadline_comes_first),
        cmocka_unit_test(a_priority_comes_before_a_deadline),
        cmocka_unit_test(a_short_grace_does_not_wait_for_a_long_repair),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
