/* The paging state's bytes, which clients carry between nodes of different releases, and where
 * reads go on. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

/* After those above. */
#include <cmocka.h>

#include "cql/select/cursor.h"
#include "tests/unit/test_main.h"

/* As the first release wrote them: after row "cl" of partition "key", which gave 3 rows, with 7
 * left of LIMIT; and at the end of "key", without a LIMIT. */
#define INSIDE                                                                                     \
    BYTES_LIT("\x01\x01\x00\x00\x00\x07\x00\x00\x00\x03\x00\x03key\x00\x00\x00\x02"                \
              "cl\xec\x74\x09\xf2")
#define BEHIND                                                                                     \
    BYTES_LIT("\x01\x00\xff\xff\xff\xff\x00\x00\x00\x00\x00\x03key\x00\x00\x00\x00\x90\x3f\x44"    \
              "\xde")

static cursor ring_cursor(void)
{
    return (cursor){.page_left = 10, .limit_left = 20, .partition_limit = UINT32_MAX};
}

static cursor key_cursor(arena *a)
{
    static const char *const names[] = {"a", "key", "z"};
    cursor c = ring_cursor();
    bytes *keys = arena_array(a, bytes, 3);
    for (unsigned i = 0; i < 3; i++)
        keys[i] = bytes_str(names[i]);
    c.keys = keys;
    c.n_keys = 3;
    return c;
}

static void test_format(void **state)
{
    arena a;
    (void)state;
    arena_init(&a, 1024);
    cursor c = ring_cursor();
    assert_int_equal(cursor_resume(&c, INSIDE, NULL), 0);
    assert_true(bytes_eq_str(c.key, "key") && bytes_eq_str(c.clustering, "cl"));
    assert_int_equal(c.limit_left, 7);
    assert_int_equal(c.partition_rows, 3);
    assert_true(bytes_eq(cursor_state(&c, &a), INSIDE));

    c = ring_cursor();
    assert_int_equal(cursor_resume(&c, BEHIND, NULL), 0);
    assert_true(bytes_eq_str(c.key, "key") && !c.clustering.p);
    assert_int_equal(c.limit_left, UINT32_MAX);
    assert_true(bytes_eq(cursor_state(&c, &a), BEHIND));
    arena_done(&a);
}

static void test_keys(void **state)
{
    arena a;
    (void)state;
    arena_init(&a, 1024);
    cursor c = key_cursor(&a);
    assert_int_equal(cursor_resume(&c, INSIDE, NULL), 0);
    assert_int_equal(c.key_at, 1);
    assert_true(bytes_eq_str(c.key, "key"));

    /* That partition is done with: on to the next, from its start. Until a row of it was seen the
     * state is the same. */
    c = key_cursor(&a);
    assert_int_equal(cursor_resume(&c, BEHIND, NULL), 0);
    assert_int_equal(c.key_at, 2);
    assert_null(c.key.p);
    c.partition_rows = 0;
    assert_true(bytes_eq(cursor_state(&c, &a), BEHIND));

    /* The statement has other keys now. */
    c = key_cursor(&a);
    c.n_keys = 1;
    err_info err = {0};
    assert_int_equal(cursor_resume(&c, INSIDE, &err), ERR_PROTOCOL);
    assert_string_equal(err.text, "Invalid value for the paging state");
    arena_done(&a);
}

static void test_advance(void **state)
{
    arena a;
    (void)state;
    arena_init(&a, 1024);
    cursor c = key_cursor(&a);
    read_result part = {.n_partitions = 1, .more = true}, end = {.n_partitions = 1};
    cursor_enter(&c, c.keys[0]);
    c.clustering = bytes_str("x");
    assert_false(cursor_advance(&c, &part));
    assert_true(c.key_at == 0 && c.clustering.p);
    assert_true(cursor_advance(&c, &end));
    assert_true(c.key_at == 1 && !c.key.p && !c.clustering.p && !c.finished);

    /* PER PARTITION LIMIT: what else the partition has is not wanted. */
    c.partition_limit = 2;
    c.partition_rows = 2;
    assert_true(cursor_advance(&c, &part));
    assert_int_equal(c.key_at, 2);
    assert_false(cursor_advance(&c, &end));
    assert_true(c.finished);

    c = ring_cursor();
    assert_false(cursor_advance(&c, &part));
    assert_false(c.finished);
    assert_false(cursor_advance(&c, &end));
    assert_true(c.finished);
    arena_done(&a);
}

static void test_count(void **state)
{
    (void)state;
    cursor c = ring_cursor();
    for (unsigned i = 0; i < 10; i++) {
        assert_false(cursor_is_full(&c));
        cursor_count(&c);
    }
    assert_true(cursor_is_full(&c));
    assert_int_equal(c.limit_left, 10);
    c = ring_cursor();
    c.limit_left = UINT32_MAX; /* none: it is not used up */
    cursor_count(&c);
    assert_int_equal(c.limit_left, UINT32_MAX);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_format),
        cmocka_unit_test(test_keys),
        cmocka_unit_test(test_advance),
        cmocka_unit_test(test_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
