/* The cache against a model: it may forget, but never returns an outdated or foreign value. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* cmocka needs the above first */
#include <cmocka.h>

#include "base/cache/fifo_cache.h"
#include "base/hash.h"
#include "tests/unit/test_main.h"

enum { KEYS = 3000, TEXT_BYTES = 1 << 16 };

static fifo_key key_of(const uint32_t *n)
{
    bytes key = bytes_of(n, sizeof *n);
    return (fifo_key){key, hash_fast(key)};
}

static uint32_t below(uint64_t *state, uint32_t n)
{
    *state = *state * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(*state >> 33) % n;
}

static bytes get(fifo_cache *c, uint32_t k, arena *a)
{
    uint32_t ticket;
    return fifo_cache_get(c, key_of(&k), a, &ticket);
}

static void put(fifo_cache *c, uint32_t k, bytes value, arena *a)
{
    uint32_t ticket;
    fifo_cache_get(c, key_of(&k), a, &ticket);
    fifo_cache_put(c, key_of(&k), value, ticket);
}

static bytes replace(void *arg, bytes value)
{
    (void)value;
    return *(const bytes *)arg;
}

static void run_against_model(uint64_t seed, uint64_t capacity, unsigned shards)
{
    static uint8_t text[TEXT_BYTES];
    bytes latest[KEYS] = {0};
    unsigned hits = 0;
    arena a;
    arena_init(&a, 4096);
    fifo_cache *c = fifo_cache_new(capacity, shards);
    for (size_t i = 0; i < sizeof text; i++)
        text[i] = (uint8_t)below(&seed, 256);
    for (int i = 0; i < 100000; i++) {
        uint32_t k = below(&seed, 1 + below(&seed, KEYS));
        fifo_cache_expect(c, (uint64_t[]){key_of(&k).hash, seed}, 2);
        bytes found = get(c, k, &a);
        assert_true(!found.p || (latest[k].p && bytes_eq(found, latest[k])));
        hits += found.p != NULL;
        size_t n = below(&seed, below(&seed, 50) ? 100 : 2 * FIFO_CACHE_ITEM_MAX);
        latest[k] = bytes_of(text + below(&seed, TEXT_BYTES / 2), n);
        const bool changes = below(&seed, 3) == 0;
        if (changes && below(&seed, 5) == 0)
            latest[k] = BYTES_NULL;
        if (changes)
            fifo_cache_change(c, key_of(&k), replace, &latest[k]);
        else
            put(c, k, latest[k], &a);
        if (n < 100)
            assert_int_equal(get(c, k, &a).p != NULL, !changes || (found.p && latest[k].p));
        arena_reset(&a);
    }
    assert_true(hits > 100);
    fifo_cache_free(c);
    arena_done(&a);
}

static void returns_only_the_latest_value(void **state)
{
    (void)state;
    run_against_model(1, 1 << 10, 1);
    run_against_model(2, 64 << 10, 3);
    run_against_model(3, 8 << 20, 2);
}

static void keeps_what_fits(void **state)
{
    (void)state;
    static const uint8_t value[150];
    unsigned hits = 0;
    arena a;
    arena_init(&a, 4096);
    fifo_cache *c = fifo_cache_new(1 << 20, 2);
    for (uint32_t k = 0; k < KEYS; k++)
        put(c, k, bytes_of(value, sizeof value), &a);
    for (uint32_t k = 0; k < KEYS; k++)
        hits += get(c, k, &a).p != NULL;
    assert_true(hits > KEYS * 99 / 100);
    assert_null(fifo_cache_new(0, 1));
    fifo_cache_free(c);
    arena_done(&a);
}

static void refuses_a_value_from_before_a_change(void **state)
{
    (void)state;
    const uint32_t k = 1;
    uint32_t ticket;
    arena a;
    arena_init(&a, 4096);
    fifo_cache *c = fifo_cache_new(1 << 20, 1);
    assert_null(fifo_cache_get(c, key_of(&k), &a, &ticket).p);
    fifo_cache_change(c, key_of(&k), replace, &(bytes){0});
    fifo_cache_put(c, key_of(&k), bytes_of("old", 3), ticket);
    assert_null(get(c, k, &a).p);
    fifo_cache_free(c);
    arena_done(&a);
}

static void values_that_shrink_and_grow_evict_nothing(void **state)
{
    (void)state;
    static const uint8_t value[1000];
    const uint32_t changing = 1, other = 2;
    arena a;
    arena_init(&a, 4096);
    fifo_cache *c = fifo_cache_new(64 << 10, 1);
    put(c, other, bytes_of(value, 10), &a);
    put(c, changing, bytes_of(value, 10), &a);
    for (size_t i = 0; i < 1000; i++)
        fifo_cache_change(c, key_of(&changing), replace, &(bytes){value, sizeof value - i % 2});
    assert_non_null(get(c, other, &a).p);
    fifo_cache_free(c);
    arena_done(&a);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(returns_only_the_latest_value),
                                       cmocka_unit_test(keeps_what_fits),
                                       cmocka_unit_test(values_that_shrink_and_grow_evict_nothing),
                                       cmocka_unit_test(refuses_a_value_from_before_a_change)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
