/* The rules for saturation, and the encoding of symptoms. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "server/admin/monitor/saturation.h"
#include "tests/unit/test_main.h"

typedef struct period {
    uint64_t cpu_percent, disk_percent, latency_ms;
    own_cpu own;
} period;

static void add_periods(saturation *s, period p, unsigned n)
{
    sample x = {0};
    x.values[SAMPLE_CPU_MS] = x.values[SAMPLE_DISK_MS] = 100;
    x.values[SAMPLE_CPU_BUSY_MS] = p.cpu_percent;
    x.values[SAMPLE_DISK_BUSY_MS] = p.disk_percent;
    for (unsigned i = 0; i < 100; i++)
        estimated_histogram_add(&x.read_us, p.latency_ms * 1000);
    while (n--)
        saturation_add(s, &x, p.own);
}

/* A bit for each kind. */
static unsigned kinds_of(const saturation *s)
{
    arena a;
    buf encoded = {0};
    symptoms all = {0};
    unsigned kinds = 0;
    arena_init(&a, 1024);
    saturation_encode(s, &encoded);
    symptoms_decode(buf_view(&encoded), "node", &a, &all);
    for (unsigned i = 0; i < all.n; i++)
        kinds |= 1u << all.at[i].kind;
    buf_done(&encoded);
    arena_done(&a);
    return kinds;
}

static void a_resource_is_saturated_only_if_requests_are_slow(void **state)
{
    static const struct {
        period period;
        unsigned kinds;
    } cases[] = {
        {{100, 100, 30, {0.9, 0.9}}, 0},                 /* a heavy load, served quickly */
        {{50, 50, 500, {0.4, 0.4}}, 0},                  /* slow for another reason */
        {{100, 0, 5, {0.02, 0.02}}, 0},                  /* other programs do no harm */
        {{100, 0, 152, {0.9, 0.9}}, 1u << SYMPTOM_CPU},  /* overloaded */
        {{100, 0, 30, {0.02, 0.02}}, 1u << SYMPTOM_CPU}, /* starved */
        {{10, 0, 152, {0.1, 0.98}}, 1u << SYMPTOM_CPU},  /* few workers on a large machine */
        {{20, 99, 80, {0.2, 0.2}}, 1u << SYMPTOM_DISK},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        saturation s = {0};
        add_periods(&s, cases[i].period, SATURATION_SAMPLES - 1);
        assert_int_equal(kinds_of(&s), 0);
        add_periods(&s, cases[i].period, 1);
        assert_int_equal(kinds_of(&s), cases[i].kinds);
        add_periods(&s, (period){0}, 1);
        assert_int_equal(kinds_of(&s), 0);
    }
}

static void damaged_symptoms_are_dropped(void **state)
{
    const symptom hot = {SYMPTOM_HOT, .key = BYTES_LIT("key"), .text = "text", .hot = {1, 2, 1}};
    buf encoded = {0};
    arena a;
    (void)state;
    arena_init(&a, 1024);
    symptom_encode(&(symptom){SYMPTOM_KINDS}, &encoded); /* of a later release */
    symptom_encode(&hot, &encoded);
    for (size_t n = 0; n <= encoded.n; n++) {
        symptoms all = {0};
        symptoms_decode(bytes_of(encoded.p, n), "node", &a, &all);
        assert_int_equal(all.n, n == encoded.n);
        assert_true(!all.n || (bytes_eq(all.at->key, hot.key) && all.at->hot.of_table == 2));
    }
    for (size_t bit = 0; bit < 8 * encoded.n; bit++) {
        symptoms all = {0};
        encoded.p[bit / 8] ^= 1u << bit % 8;
        symptoms_decode(buf_view(&encoded), "node", &a, &all);
        for (unsigned i = 0; i < all.n; i++)
            assert_true(all.at[i].kind < SYMPTOM_KINDS && all.at[i].text);
        encoded.p[bit / 8] ^= 1u << bit % 8;
    }
    buf_done(&encoded);
    arena_done(&a);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_resource_is_saturated_only_if_requests_are_slow),
        cmocka_unit_test(damaged_symptoms_are_dropped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
