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

/* A full cache with few hits stores one put in eight. */
static void insist(fifo_cache *c, uint32_t k, bytes value, arena *a)
{
    put(c, k, value, a);
    for (int i = 1; i < 8 && !get(c, k, a).p; i++)
        put(c, k, value, a);
}

static bytes replace(void *arg, bytes value)
{
    (void)value;
    return *(const bytes *)arg;
}

typedef struct loan {
    uint64_t offered, borrowed;
} loan;

static uint64_t lend(void *arg, int64_t change)
{
    loan *l = arg;
    l->borrowed += (uint64_t)change;
    return l->offered;
}

/* The lender's offer changes now and then, between nothing and most_offered. */
static void run_against_model(uint64_t seed, uint64_t capacity, unsigned shards,
                              uint32_t most_offered)
{
    loan l = {most_offered};
    static uint8_t text[TEXT_BYTES];
    bytes latest[KEYS] = {0};
    unsigned hits = 0;
    arena a;
    arena_init(&a, 4096);
    fifo_cache *c = fifo_cache_new(capacity, shards);
    fifo_cache_allow_growth(c, &(fifo_lender){lend, &l});
    for (size_t i = 0; i < sizeof text; i++)
        text[i] = (uint8_t)below(&seed, 256);
    for (int i = 0; i < 100000; i++) {
        uint32_t k = below(&seed, 1 + below(&seed, KEYS));
        if (i % 1000 == 999)
            l.offered = below(&seed, most_offered + 1);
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
            insist(c, k, latest[k], &a);
        if (n < 100)
            assert_int_equal(get(c, k, &a).p != NULL, !changes || (found.p && latest[k].p));
        arena_reset(&a);
    }
    assert_true(hits > 100);
    assert_int_equal(fifo_cache_has_grown(c), most_offered > 0);
    fifo_cache_free(c);
    assert_int_equal(l.borrowed, 0);
    arena_done(&a);
}

static void returns_only_the_latest_value(void **state)
{
    (void)state;
    run_against_model(1, 1 << 10, 1, 0);
    run_against_model(2, 64 << 10, 3, 0);
    run_against_model(3, 8 << 20, 2, 0);
    run_against_model(4, 1 << 10, 1, 64 << 10);
    run_against_model(5, 16 << 10, 2, 256 << 10);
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

static unsigned read_through(fifo_cache *c, uint32_t from, uint32_t n, arena *a)
{
    static const uint8_t value[1000];
    unsigned hits = 0;
    for (uint32_t k = from; k < from + n; k++) {
        if (get(c, k, a).p)
            hits++;
        else
            put(c, k, bytes_of(value, sizeof value), a);
        arena_reset(a);
    }
    return hits;
}

static void a_full_cache_resists_a_flood_and_still_learns(void **state)
{
    (void)state;
    enum { FITTING = 900, HOT = 100 };
    arena a;
    arena_init(&a, 4096);
    fifo_cache *c = fifo_cache_new(1 << 20, 1);
    read_through(c, 0, FITTING, &a);
    read_through(c, FITTING, 2 * FITTING, &a);
    assert_true(read_through(c, FITTING - HOT, HOT, &a) > HOT * 9 / 10);
    for (int i = 0; i < 3; i++)
        read_through(c, 10 * FITTING, HOT, &a);
    assert_true(read_through(c, 10 * FITTING, HOT, &a) > HOT * 9 / 10);
    fifo_cache_free(c);
    arena_done(&a);
}

static void grows_with_its_entries_within_the_offer(void **state)
{
    (void)state;
    loan l = {8 << 20};
    arena a;
    arena_init(&a, 4096);
    fifo_cache *c = fifo_cache_new(256 << 10, 1);
    fifo_cache_allow_growth(c, &(fifo_lender){lend, &l});
    read_through(c, 0, 200, &a);
    assert_int_equal(l.borrowed, 0);
    read_through(c, 0, 2000, &a);
    read_through(c, 0, 2000, &a);
    assert_true(read_through(c, 0, 2000, &a) > 1980);
    assert_in_range(l.borrowed, 2 << 20, 3 << 20);
    read_through(c, 0, 50000, &a);
    assert_in_range(l.borrowed, 7 << 20, 8 << 20);
    l.offered = 2 << 20;
    read_through(c, 50000, 100000, &a);
    assert_in_range(l.borrowed, 1 << 20, 2 << 20);
    fifo_cache_free(c);
    arena_done(&a);
}

static void returns_its_memory_when_half_is_dead(void **state)
{
    (void)state;
    loan l = {8 << 20};
    arena a;
    arena_init(&a, 4096);
    fifo_cache *c = fifo_cache_new(256 << 10, 1);
    fifo_cache_allow_growth(c, &(fifo_lender){lend, &l});
    read_through(c, 0, 4000, &a);
    read_through(c, 0, 4000, &a);
    fifo_cache_note_dead(c, 3 << 19);
    assert_true(read_through(c, 0, 4000, &a) > 3900);
    fifo_cache_note_dead(c, 3 << 19);
    assert_in_range(l.borrowed, 1, 1 << 20);
    assert_int_equal(read_through(c, 0, 4000, &a), 0);
    assert_true(read_through(c, 0, 4000, &a) > 3900);
    fifo_cache_free(c);
    arena_done(&a);
}

static void does_not_grow_for_entries_that_are_removed(void **state)
{
    (void)state;
    loan l = {8 << 20};
    arena a;
    arena_init(&a, 4096);
    fifo_cache *c = fifo_cache_new(256 << 10, 1);
    fifo_cache_allow_growth(c, &(fifo_lender){lend, &l});
    for (uint32_t k = 0; k < 20000; k++) {
        read_through(c, k, 1, &a);
        fifo_cache_change(c, key_of(&k), replace, &(bytes){0});
    }
    assert_int_equal(l.borrowed, 0);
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
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(returns_only_the_latest_value),
        cmocka_unit_test(keeps_what_fits),
        cmocka_unit_test(grows_with_its_entries_within_the_offer),
        cmocka_unit_test(returns_its_memory_when_half_is_dead),
        cmocka_unit_test(does_not_grow_for_entries_that_are_removed),
        cmocka_unit_test(a_full_cache_resists_a_flood_and_still_learns),
        cmocka_unit_test(values_that_shrink_and_grow_evict_nothing),
        cmocka_unit_test(refuses_a_value_from_before_a_change)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
