/* The order in which replicas are asked, by how soon they have answered. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
/* cmocka needs the above first */
#include <cmocka.h>

#include "coordinator/placement/proximity.h"
#include "tests/unit/test_main.h"

enum { MS = 1000, UPDATE = 100 * MS, RESET = 10000 * MS };
static const proximity_options config = {.update_us = UPDATE, .reset_us = RESET, .badness = 0.1};

static ring *make_ring(const char *const *addresses, unsigned n)
{
    endpoint e[5] = {0};
    for (unsigned i = 0; i < n; i++)
        e[i] = (endpoint){
            .address = addresses[i], .dc = *addresses[i] == 'w' ? "west" : "east", .rack = "r"};
    return ring_new(PARTITIONER_MURMUR3, e, n, 0, NULL);
}

static void assert_order(proximity *p, const ring *r, int64_t now, const char *want)
{
    uint16_t list[] = {0, 1, 2, 3};
    char got[5] = {0};
    proximity_sort(p, r, now, list, 4);
    for (int i = 0; i < 4; i++)
        got[i] = r->endpoints[list[i]].address[1];
    assert_string_equal(got, want);
}

static void the_quickest_first(void **state)
{
    (void)state;
    static const char *const four[] = {"ea", "eb", "ec", "wd"};
    static const char *const five[] = {"ea", "ex", "eb", "ec", "wd"};
    ring *r = make_ring(four, 4), *grown = make_ring(five, 5);
    proximity p = {.options = config};
    int64_t now = 1;
    proximity_set_ring(&p, r);
    assert_order(&p, r, now, "abcd");
    proximity_record(&p, r, 0, 100);
    proximity_record(&p, r, 1, 105);
    proximity_record(&p, r, 2, 100);
    proximity_record(&p, r, 3, 1);
    assert_order(&p, r, now, "abcd");
    assert_order(&p, r, now += UPDATE, "abcd"); /* hardly worse; elsewhere is elsewhere */
    proximity_record(&p, r, 0, 5000 * MS);
    assert_order(&p, r, now, "abcd");
    assert_order(&p, r, now += UPDATE, "cbad");
    proximity_set_ring(&p, grown);
    uint16_t list[] = {0, 2, 3};
    proximity_sort(&p, grown, now += UPDATE, list, 3);
    assert_int_equal(list[0], 3);
    assert_int_equal(list[2], 0);
    proximity_set_ring(&p, r);
    assert_order(&p, r, now + RESET, "abcd");
    proximity_set_ring(&p, NULL);
    ring_unref(r);
    ring_unref(grown);
}

static void impaired_replicas_come_last(void **state)
{
    (void)state;
    static const char *const four[] = {"ea", "eb", "ec", "wd"};
    static const char *const five[] = {"ea", "ex", "eb", "ec", "wd"};
    ring *r = make_ring(four, 4), *grown = make_ring(five, 5);
    proximity p = {.options = config};
    const int64_t begun = 1, ended = begun + 1000 * MS;
    proximity_set_ring(&p, r);
    proximity_begin_write(&p, r, 1, begun);
    assert_order(&p, r, begun + 100 * MS, "abcd");
    proximity_begin_write(&p, r, 0, begun + 100 * MS);
    assert_order(&p, r, begun + 300 * MS, "cabd"); /* before either write has ended */
    proximity_end_write(&p, r, 0, begun + 100 * MS, begun + 300 * MS);
    proximity_set_ring(&p, grown);
    proximity_end_write(&p, r, 1, begun, ended);
    assert_true(proximity_is_stalled(&p, grown, 2, ended, 1000 * MS));
    proximity_end_write(&p, r, 1, ended, ended + MS);
    assert_false(proximity_is_stalled(&p, grown, 2, ended + MS, 1000 * MS));
    assert_order(&p, r, ended + 1000 * MS, "acbd"); /* the longer delay is remembered longer */
    assert_order(&p, r, ended + 4000 * MS, "abcd");
    r->endpoints[0].refuses_writes = true;
    assert_order(&p, r, ended + 4000 * MS, "bcad");
    proximity_set_ring(&p, NULL);
    ring_unref(r);
    ring_unref(grown);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_quickest_first),
                                       cmocka_unit_test(impaired_replicas_come_last)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
