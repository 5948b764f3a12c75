/* The most frequent of more keys than are counted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* cmocka needs the above first */
#include <cmocka.h>

#include "base/top_counts.h"
#include "tests/unit/test_main.h"

enum { CAPACITY = 16, RARE = 5000, OFTEN = 3 };

static bytes key_of(const uint32_t *n)
{
    return bytes_of((const uint8_t *)n, sizeof *n);
}

/* Three keys, each a tenth of all or more, among thousands that come once: they are on top, and
 * their true counts lie between what is said and what it may be too high. */
static void finds_the_frequent(void **state)
{
    uint32_t true_counts[OFTEN] = {0};
    top_counts t;
    (void)state;
    top_counts_init(&t, CAPACITY);
    for (uint32_t i = 0; i < RARE; i++) {
        uint32_t rare = 1000 + i;
        top_counts_add(&t, key_of(&rare), 1);
        for (uint32_t k = 0; k < OFTEN; k++)
            if (i % (k + 2) == 0) {
                top_counts_add(&t, key_of(&k), 1);
                true_counts[k]++;
            }
    }
    top_counts_sort(&t);
    assert_int_equal(t.n, CAPACITY);
    for (uint32_t k = 0; k < OFTEN; k++) {
        const top_count *c = t.heap[k];
        assert_true(bytes_eq(c->key, key_of(&k)));
        assert_true(c->count >= true_counts[k] && c->count - c->error <= true_counts[k]);
    }
    top_counts_done(&t);
}

static void keeps_the_greatest(void **state)
{
    top_counts t;
    (void)state;
    top_counts_init(&t, 2);
    for (uint32_t i = 0; i < 100; i++) {
        uint32_t key = i * 37 % 100;
        top_counts_raise(&t, key_of(&key), key);
        top_counts_raise(&t, key_of(&key), 1);
    }
    top_counts_sort(&t);
    assert_int_equal(t.n, 2);
    assert_int_equal(t.heap[0]->count, 99);
    assert_int_equal(t.heap[1]->count, 98);
    assert_int_equal(t.heap[0]->error, 0);
    top_counts_done(&t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(finds_the_frequent),
                                       cmocka_unit_test(keeps_the_greatest)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
