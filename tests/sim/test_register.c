/* The search itself: what it accepts, what it must find, and that it agrees with trying every
 * order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

/* After those above. */
#include <cmocka.h>

#include "runtime/random.h"
#include "tests/sim/register.h"

#define READ(from, to, v)                                                                          \
    {                                                                                              \
        REGISTER_READ, 0, 0, from, to, true, false, v                                              \
    }
#define SET(from, to, old, new)                                                                    \
    {                                                                                              \
        REGISTER_SET_IF, old, new, from, to, true, true, 0                                         \
    }
#define MADE(from, to, v)                                                                          \
    {                                                                                              \
        REGISTER_SET_IF_ABSENT, 0, v, from, to, true, true, 0                                      \
    }
#define REFUSED(from, to, old, v)                                                                  \
    {                                                                                              \
        REGISTER_SET_IF, old, 99, from, to, true, false, v                                         \
    }
#define UNKNOWN(from, old, new)                                                                    \
    {                                                                                              \
        REGISTER_SET_IF, old, new, from, 0, false, false, 0                                        \
    }

static void table(void **state)
{
    (void)state;
    static const struct {
        const char *what;
        bool expected;
        size_t n;
        register_op ops[5];
    } cases[] = {
        {"nothing", true, 0, {READ(0, 0, 0)}},
        {"never there", true, 1, {READ(1, 2, 0)}},
        {"invented", false, 1, {READ(1, 2, 7)}},
        {"read your write", true, 2, {MADE(1, 2, 7), READ(3, 4, 7)}},
        {"lost", false, 2, {MADE(1, 2, 7), READ(3, 4, 0)}},
        {"both at once", true, 3, {MADE(1, 9, 7), READ(2, 3, 0), READ(4, 5, 7)}},
        {"back again", false, 3, {MADE(1, 9, 7), READ(2, 3, 7), READ(4, 5, 0)}},
        {"made twice", false, 2, {MADE(1, 5, 7), MADE(2, 6, 8)}},
        {"one of two", true, 3, {MADE(1, 2, 7), SET(3, 9, 7, 8), REFUSED(4, 9, 7, 8)}},
        {"both of two", false, 3, {MADE(1, 2, 7), SET(3, 9, 7, 8), SET(4, 9, 7, 9)}},
        {"refused though it held", false, 2, {MADE(1, 2, 7), REFUSED(3, 4, 7, 7)}},
        {"it did happen", true, 3, {MADE(1, 2, 7), UNKNOWN(3, 7, 8), READ(20, 21, 8)}},
        {"it did not", true, 3, {MADE(1, 2, 7), UNKNOWN(3, 7, 8), READ(20, 21, 7)}},
        {"late", true, 4, {MADE(1, 2, 7), UNKNOWN(3, 7, 8), READ(4, 5, 7), READ(6, 7, 8)}},
        {"gone", false, 4, {MADE(1, 2, 7), UNKNOWN(3, 7, 8), READ(4, 5, 8), READ(6, 7, 7)}},
        {"not before it was asked", false, 3, {MADE(1, 2, 7), READ(3, 4, 8), UNKNOWN(5, 7, 8)}},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        if (register_is_linearizable(cases[i].ops, cases[i].n) != cases[i].expected)
            fail_msg("%s", cases[i].what);
}

/* ---- every order ---- */

enum { OPS = 6, VALUES = 3 };

static bool follows(const register_op *ops, unsigned left, int64_t value);

static bool may_come(const register_op *ops, unsigned left, unsigned i, int64_t value)
{
    const register_op *o = &ops[i];
    bool applies = o->kind == REGISTER_SET_IF ? value == o->expected
                                              : o->kind == REGISTER_SET_IF_ABSENT && !value;
    for (unsigned k = 0; k < OPS; k++)
        if (left & 1u << k && ops[k].answered && ops[k].end_us < o->begin_us)
            return false;
    if (o->answered && (applies != o->applied || (!applies && o->seen != value)))
        return false;
    return follows(ops, left & ~(1u << i), applies ? o->value : value);
}

static bool follows(const register_op *ops, unsigned left, int64_t value)
{
    bool open = false;
    for (unsigned i = 0; i < OPS; i++)
        open |= left & 1u << i && ops[i].answered;
    for (unsigned i = 0; open && i < OPS; i++)
        if (left & 1u << i && may_come(ops, left, i, value))
            return true;
    return !open;
}

static register_op draw(random_state *r)
{
    static const register_kind kinds[] = {REGISTER_READ, REGISTER_SET_IF, REGISTER_SET_IF,
                                          REGISTER_SET_IF_ABSENT};
    int64_t begin = (int64_t)random_below(r, 12);
    register_op o = {.kind = kinds[random_below(r, 4)],
                     .expected = 1 + (int64_t)random_below(r, VALUES),
                     .value = 1 + (int64_t)random_below(r, VALUES),
                     .begin_us = 2 * begin,
                     .end_us = 2 * begin + 1 + 2 * (int64_t)random_below(r, 8),
                     .answered = random_below(r, 5) > 0,
                     .seen = (int64_t)random_below(r, VALUES + 1)};
    o.applied = o.kind != REGISTER_READ && random_below(r, 2);
    return o;
}

static void as_every_order(void **state)
{
    (void)state;
    unsigned found = 0, n = 60000;
    random_state r;
    random_seed(&r, 1);
    for (unsigned i = 0; i < n; i++) {
        register_op ops[OPS];
        for (unsigned k = 0; k < OPS; k++)
            ops[k] = draw(&r);
        bool expected = follows(ops, (1u << OPS) - 1, 0);
        assert_int_equal(register_is_linearizable(ops, OPS), expected);
        found += expected;
    }
    assert_in_range(found, 100, n - 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(table), cmocka_unit_test(as_every_order)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
