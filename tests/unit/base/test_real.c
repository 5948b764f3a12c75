/* Printing and parsing against the C library. ILION_REAL_ROUNDS is the number of random cases. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/real.h"
#include "tests/unit/test_main.h"

enum { TEXT_MAX = 48, ROUNDS = 10000 };

static bool reads_back(const char *text, double d, bool single)
{
    return single ? strtof(text, NULL) == (float)d : strtod(text, NULL) == d;
}

static void expect_java(char *out, double d, bool single)
{
    char s[TEXT_MAX], digits[TEXT_MAX];
    const bool tiny = fabs(d) < (single ? (double)FLT_MIN : DBL_MIN);
    int n = tiny ? 2 : single ? 6 : 15;
    do
        snprintf(s, sizeof s, "%.*e", n - 1, fabs(d));
    while (!reads_back(s, fabs(d), single) && n++);
    const int exponent = (int)strtol(s + n + 2, NULL, 10);
    const bool plain = exponent >= -3 && exponent < 7;
    const int zeros = plain && exponent < 0 ? -exponent : 0;
    const int before = plain && exponent > 0 ? exponent + 1 : 1;
    n = snprintf(digits, sizeof digits, "%.*s%c%.*s0000000", zeros, "000", s[0], n - 1, s + 2);
    while (n > before + 1 && digits[n - 1] == '0')
        n--;
    n = snprintf(out, TEXT_MAX, "%s%.*s.%.*s", signbit(d) ? "-" : "", before, digits, n - before,
                 digits + before);
    if (!plain)
        snprintf(out + n, (size_t)(TEXT_MAX - n), "E%d", exponent);
}

static void check_scan(const char *text)
{
    for (int single = 0; single < 2; single++) {
        char *end, *expected_end;
        const double d = real_scan(text, single, &end);
        const double expected = single ? strtof(text, &expected_end) : strtod(text, &expected_end);
        if (end != expected_end || signbit(d) != signbit(expected) ||
            (isnan(d) ? !isnan(expected) : d != expected))
            fail_msg("%s reads as %a, not %a", text, d, expected);
    }
}

static void check_text(buf *printed, const char *expected)
{
    buf_u8(printed, 0);
    assert_string_equal(printed->p, expected);
    buf_done(printed);
    check_scan(expected);
}

static void check_number(double d, bool single)
{
    char expected[TEXT_MAX];
    buf printed = {0};
    d = single ? (float)d : d;
    if (!isfinite(d))
        return;
    expect_java(expected, d, single);
    real_put(&printed, d, single);
    check_text(&printed, expected);

    int digits = single ? 6 : 15;
    snprintf(expected, sizeof expected, "%.*g", digits, d);
    real_put_rounded(&printed, d, digits);
    check_text(&printed, expected);

    while (!reads_back(expected, d, single))
        snprintf(expected, sizeof expected, "%.*g", ++digits, d);
    real_put_exact(&printed, d, single);
    check_text(&printed, expected);
}

static void check_around(double d)
{
    check_number(-d, false);
    check_number(nextafter(d, 0), false);
    check_number(nextafter(d, INFINITY), false);
    check_number(d, true);
    check_number(nextafterf((float)d, 0), true);
    check_number(nextafterf((float)d, INFINITY), true);
}

static void test_edges(void **state)
{
    (void)state;
    for (int i = -1074; i < 1024; i++)
        check_around(ldexp(1, i));
    for (int i = -323; i < 309; i++)
        check_around(pow(10, i));
    for (int i = 0; i < 300; i++) {
        check_number(i * DBL_TRUE_MIN, false);
        check_number(i * (double)FLT_TRUE_MIN, true);
    }
    check_around(DBL_MAX);
    check_around(FLT_MAX);
}

static void test_random_numbers(void **state)
{
    (void)state;
    const char *wanted = getenv("ILION_REAL_ROUNDS");
    unsigned short seed[3] = {1, 2, 3};
    for (long i = wanted ? strtol(wanted, NULL, 10) : ROUNDS; i > 0; i--) {
        const uint64_t bits = (uint64_t)jrand48(seed) << 32 | (uint32_t)jrand48(seed);
        const bool single = i % 2;
        const double whole = (double)(bits >> nrand48(seed) % 64);
        check_number(get_real(bytes_of(&bits, single ? 4 : 8)), single);
        check_number(whole / pow(10, (double)(nrand48(seed) % 20)), single);
        check_number(ldexp(whole, (int)(nrand48(seed) % 64) - 48), single); /* has ties */
    }
}

static void test_odd_texts(void **state)
{
    (void)state;
    static const char *const texts[] = {"",
                                        "-",
                                        "+1",
                                        " 1",
                                        ".",
                                        ".5",
                                        "5.",
                                        "-.e1",
                                        "1e",
                                        "1e+",
                                        "1e5x",
                                        "0x10",
                                        "-0X1p3",
                                        "0x",
                                        "1e400",
                                        "-1e-400",
                                        "1e39",
                                        "1e-46",
                                        "2.4703282292062328e-324",
                                        "inf",
                                        "-Infinity",
                                        "infinit",
                                        "NaN",
                                        "-nan",
                                        "nan(1)",
                                        "nan(",
                                        "99PERCENTILE",
                                        "1e99999999999999999999",
                                        "1.00000005960464477539062500000000000000000000000001",
                                        "9007199254740993"};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        check_scan(texts[i]);
    buf printed = {0};
    real_put(&printed, NAN, false);
    real_put(&printed, -INFINITY, true);
    real_put(&printed, INFINITY, false);
    check_text(&printed, "NaN-InfinityInfinity");
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_edges),
                                       cmocka_unit_test(test_random_numbers),
                                       cmocka_unit_test(test_odd_texts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
