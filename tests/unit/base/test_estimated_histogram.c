/* Each value is counted in the first bucket that reaches it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* cmocka needs the above first */
#include <cmocka.h>

#include "base/estimated_histogram.h"
#include "tests/unit/test_main.h"

static void expect_bucket(uint64_t value, unsigned bucket)
{
    estimated_histogram h = {0};
    estimated_histogram_add(&h, value);
    assert_int_equal(h.counts[bucket], 1);
}

static void test_buckets(void **state)
{
    (void)state;
    expect_bucket(0, 0);
    for (unsigned i = 0; i < ESTIMATED_BUCKETS; i++) {
        expect_bucket(estimated_histogram_limit(i), i);
        expect_bucket(estimated_histogram_limit(i) + 1, i + 1);
    }
    expect_bucket(UINT64_MAX, ESTIMATED_BUCKETS);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_buckets)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
