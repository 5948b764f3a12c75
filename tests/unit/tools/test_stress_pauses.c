/* ilion-stress: how much of a request's latency pauses of the machine explain. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* cmocka needs the above first */
#include <cmocka.h>

#include "tests/unit/test_main.h"
#include "tools/stress/pauses.h"

static void test_a_pause_and_what_piled_up(void **state)
{
    (void)state;
    pause_log l = {0};
    pause_log_add(&l, (standstill){10000, 18000});
    assert_int_equal(pause_log_explain(&l, 1000, 9000), 0);      /* before */
    assert_int_equal(pause_log_explain(&l, 9000, 20000), 8000);  /* around it */
    assert_int_equal(pause_log_explain(&l, 14000, 30000), 6000); /* half of what is left piled up */
    assert_int_equal(pause_log_explain(&l, 20000, 30000), 3000); /* still worked off */
    assert_int_equal(pause_log_explain(&l, 26000, 40000), 0);    /* forgotten */
    assert_int_equal(pause_log_explain(&l, 18000, 18500), 500);  /* never more than the latency */
    assert_int_equal(pause_log_explain(&l, 8000, 12000), 2000);  /* answered by another core */
}

/* All cores stand still at once: each watcher tells of it, and it counts once. */
static void test_cores_pause_together(void **state)
{
    (void)state;
    pause_log l = {0};
    pause_log_add(&l, (standstill){10000, 11000});
    pause_log_add(&l, (standstill){20000, 21000});
    pause_log_add(&l, (standstill){20500, 30000});
    pause_log_add(&l, (standstill){19000, 29900});
    assert_int_equal(l.n, 2);
    assert_int_equal(pause_log_explain(&l, 19000, 31000), 11000);
}

static void test_old_pauses_are_forgotten(void **state)
{
    (void)state;
    pause_log l = {0};
    for (int64_t i = 0; i < 3 * PAUSE_LOG; i++)
        pause_log_add(&l, (standstill){i * 1000, i * 1000 + 500});
    assert_int_equal(l.n, PAUSE_LOG);
    assert_int_equal(l.p[0].from_us, 2 * PAUSE_LOG * 1000);
    assert_int_equal(l.p[PAUSE_LOG - 1].from_us, (3 * PAUSE_LOG - 1) * 1000);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_pause_and_what_piled_up),
        cmocka_unit_test(test_cores_pause_together),
        cmocka_unit_test(test_old_pauses_are_forgotten),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
