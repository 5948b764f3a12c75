/* The keys that were counted most in a window, and the sampler that feeds them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/recent_counts.h"
#include "tests/unit/test_main.h"

static void add(recent_counts *c, int64_t now_us, uint32_t key, uint64_t n)
{
    recent_counts_add(c, now_us, bytes_of(&key, sizeof key), (event_sum){n, n});
}

/* One event in five has the key 0, and all others have a key of their own. */
static void a_sampled_heavy_key_is_found_with_its_share(void **state)
{
    enum { EVENTS = 1000000 };
    (void)state;
    for (int64_t seed = 1; seed <= 10; seed++) {
        recent_counts c = {0};
        event_sampler s = {0};
        arena a;
        unsigned samples = 0;
        int64_t now_us = seed * 987654321;
        arena_init(&a, 4096);
        for (uint32_t i = 1; i <= EVENTS; i++, now_us += 20) {
            if (!sampler_is_due(&s))
                continue;
            add(&c, now_us, i % 5 ? i : 0, sampler_take(&s, now_us));
            samples++;
        }
        recent_ranking r = recent_counts_rank(&c, now_us, &a);
        assert_in_range(samples, EVENTS / SAMPLER_STRIDE_MAX, EVENTS / 100);
        assert_in_range(window_total(&r.all).count, EVENTS * 95 / 100, EVENTS * 105 / 100);
        assert_int_equal(get_be32(r.at[0].key.p), 0);
        assert_in_range(r.at[0].total.count, EVENTS * 18 / 100, EVENTS * 22 / 100);
        assert_int_equal(r.at[1].total.count, 1);
        arena_done(&a);
        recent_counts_done(&c);
    }
}

static void counts_leave_the_window(void **state)
{
    recent_counts c = {0};
    arena a;
    (void)state;
    arena_init(&a, 4096);
    add(&c, 0, 1, 1);
    add(&c, 0, 1, 99);
    add(&c, PERIOD_US, 1, 1);
    add(&c, PERIOD_US, 2, 1);
    add(&c, PERIOD_US, 2, 9);
    int64_t end_us = (int64_t)WINDOW_PERIODS * PERIOD_US;
    assert_int_equal(recent_counts_rank(&c, end_us - 1, &a).at[0].total.count, 101);
    assert_int_equal(recent_counts_rank(&c, end_us, &a).at[0].total.count, 10);
    assert_int_equal(recent_counts_rank(&c, end_us + PERIOD_US, &a).n, 0);
    arena_done(&a);
    recent_counts_done(&c);
}

static void a_long_key_is_counted_but_not_kept(void **state)
{
    static const uint8_t key[60000];
    recent_counts c = {0};
    arena a;
    (void)state;
    arena_init(&a, 4096);
    recent_counts_add(&c, 0, bytes_of(key, sizeof key), (event_sum){1, 2});
    recent_counts_add(&c, 0, bytes_of(key, RECENT_KEY_BYTES), (event_sum){1, 1});
    recent_ranking r = recent_counts_rank(&c, 0, &a);
    assert_true(r.n == 2 && !r.at[0].key.p && r.at[1].key.n == RECENT_KEY_BYTES);
    arena_done(&a);
    recent_counts_done(&c);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sampled_heavy_key_is_found_with_its_share),
        cmocka_unit_test(counts_leave_the_window),
        cmocka_unit_test(a_long_key_is_counted_but_not_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
