/* speculative_retry: what it may say, and how long that lets a read wait. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "model/schema/options/retry_policy.h"
#include "tests/unit/test_main.h"

static void test_waits(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        int64_t known, unknown; /* with reads of 90 x 100 us and 10 x 5 ms; with none */
    } want[] = {{"NONE", INT64_MAX, INT64_MAX},
                {"never", INT64_MAX, INT64_MAX},
                {"ALWAYS", 0, 0},
                {"50ms", 50000, 50000},
                {"0.5MS", 500, 500},
                {"50p", 103, INT64_MAX},
                {"99.0PERCENTILE", 5722, INT64_MAX},
                {"MIN(99p,2ms)", 2000, 2000},
                {"min(50p, 2ms)", 103, 2000},
                {"MAX(99percentile,2ms)", 5722, INT64_MAX},
                {"MAX(50p,2ms)", 2000, INT64_MAX}};
    estimated_histogram none = {0}, some = {0};
    for (int i = 0; i < 100; i++)
        estimated_histogram_add(&some, i < 90 ? 100 : 5000);
    for (size_t i = 0; i < sizeof want / sizeof *want; i++) {
        retry_policy p;
        assert_true(retry_policy_parse(want[i].text, &p));
        assert_int_equal(retry_policy_wait_us(&p, &some), want[i].known);
        assert_int_equal(retry_policy_wait_us(&p, &none), want[i].unknown);
    }
}

static void test_refusals(void **state)
{
    (void)state;
    static const char *const bad[] = {"",
                                      "p",
                                      "100p",
                                      "0p",
                                      "-1ms",
                                      "50",
                                      "50s",
                                      "MIN(99p)",
                                      "always2",
                                      "MIN(99p,50ms",
                                      "MAX()",
                                      "MIN(NONE,50ms)",
                                      "MIN(99p,50ms)x",
                                      "MIN(99p,98p)",
                                      "infms",
                                      "1e3ms"};
    retry_policy p;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_false(retry_policy_parse(bad[i], &p));
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_waits),
                                       cmocka_unit_test(test_refusals)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
