/* Digests of what a table holds: two tables get the same writes in another order, and flushes and
 * compactions of their own while deletions outlive their gc_grace; they must agree all the same, in
 * every leaf of whatever size, and one more write must be seen in the leaf where it belongs. */
#include "tests/unit/storage/twins.h"
#include "tests/unit/test_main.h"

enum { SEEDS = 10, BATCHES = 40, BATCH = 8 };

static void write_batch(twins *x)
{
    change list[BATCH];
    for (int i = 0; i < BATCH; i++)
        twins_draw(x, &list[i]);
    for (int i = 0; i < BATCH; i++) {
        twins_put(x, 0, &list[i]);
        twins_put(x, 1, &list[BATCH - 1 - i]);
    }
}

/* A new row in one of them, which nothing deletes. */
static void write_one(twins *x)
{
    int64_t later = env_now_us(x->node.e) + 1000000000;
    change c = {.deletion = DELETION_NONE, .n_rows = 1};
    c.partition = (unsigned)random_below(&x->random, PARTITIONS);
    c.at[0] = (unsigned)random_below(&x->random, ROWS);
    kept_row_clear(&c.rows[0]);
    c.rows[0].live = (liveness){later, NO_TTL, NO_DELETION_TIME};
    twins_put(x, (unsigned)random_below(&x->random, 2), &c);
}

static void agree(twins *x)
{
    unsigned leaves;
    check(twins_compare(x, &leaves) == 0 && leaves == 1);
    for (int i = 0; i < BATCHES; i++) {
        write_batch(x);
        twins_age(x, 0);
        twins_age(x, 1);
        env_sleep_us(x->node.e, (int64_t)random_below(&x->random, 3000000));
        check(twins_compare(x, &leaves) == 0);
    }
    check(leaves > 1);
    write_one(x);
    check(twins_compare(x, &leaves) == 1);
}

static void test_all_kinds(void **state)
{
    (void)state;
    twins_run(&(change_style){.jitter_us = 3000000, .expiring = true}, SEEDS, agree);
}

static void test_ranges(void **state)
{
    (void)state;
    twins_run(&(change_style){.jitter_us = 3000000, .ranges = true}, SEEDS, agree);
}

static void test_counters(void **state)
{
    (void)state;
    twins_run(&(change_style){.jitter_us = 3000000, .counters = true}, SEEDS, agree);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_kinds),
        cmocka_unit_test(test_ranges),
        cmocka_unit_test(test_counters),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
