#include "cql/terms/decimals.h"

#include <sys/param.h>

#include "base/buf.h"
#include "model/type/bigint.h"

#define SHIFT_MAX 100000 /* more digits than this are not made on the way to it */

/* A decimal whose scale may have left its range. */
typedef struct number {
    int64_t scale;
    bytes n;
} number;

static number number_of(bytes decimal)
{
    return (number){decimal_scale(decimal), decimal_unscaled(decimal)};
}

int32_t decimal_scale(bytes decimal)
{
    return decimal.n >= 4 ? (int32_t)get_be32(decimal.p) : 0;
}

bytes decimal_unscaled(bytes decimal)
{
    return bigint_trim(bytes_of(decimal.p + 4, decimal.n > 4 ? decimal.n - 4 : 0));
}

static const char *finish(arena *a, number x, bytes *ret)
{
    if (x.scale > INT32_MAX || x.scale < INT32_MIN)
        return x.scale > 0 ? "Underflow" : "Overflow";
    *ret = decimal_of(a, (int32_t)x.scale, x.n);
    return NULL;
}

static bytes integer_of(arena *a, int64_t v)
{
    return bigint_trim(arena_be(a, v, 8));
}

static bool is_zero(bytes n)
{
    return n.n == 1 && n.p[0] == 0;
}

static bool is_negative(bytes n)
{
    return n.p[0] >= 0x80;
}

static bytes magnitude(arena *a, bytes n)
{
    return is_negative(n) ? bigint_negate(a, n) : n;
}

/* How many, and how many zeros are the last ones. Zero has one digit. */
static int64_t count_digits(bytes n, int64_t *ret_zeros)
{
    digits d;
    digits_init(&d, n);
    int64_t count = d.n ? (int64_t)d.n : 1, zeros = 0;
    while (zeros < (int64_t)d.n && d.d[(int64_t)d.n - 1 - zeros] == '0')
        zeros++;
    digits_done(&d);
    *ret_zeros = zeros;
    return count;
}

/* ---- rounding ---- */

typedef enum half { HALF_UP, HALF_EVEN } half;

static bytes divide_rounded(arena *a, bytes x, bytes by, half half)
{
    bytes left, q = bigint_divide(a, x, by, &left);
    left = magnitude(a, left);
    int c = bigint_compare(bigint_add(a, left, left), magnitude(a, by));
    bool away = c > 0 || (c == 0 && (half == HALF_UP || (q.p[q.n - 1] & 1)));
    if (!away)
        return q;
    return bigint_add(a, q,
                      is_negative(x) != is_negative(by) ? BYTES_LIT("\xff") : BYTES_LIT("\1"));
}

static number without_digits(arena *a, number x, int64_t n)
{
    if (n <= 0)
        return x;
    bytes by = bigint_shift10(a, BYTES_LIT("\1"), (uint32_t)n);
    return (number){x.scale - n, divide_rounded(a, x.n, by, HALF_UP)};
}

static number rounded(arena *a, number x)
{
    int64_t zeros;
    if (x.n.n < DECIMAL_DIGITS_MAX / 3)
        return x;
    x = without_digits(a, x, count_digits(x.n, &zeros) - DECIMAL_DIGITS_MAX);
    return without_digits(a, x,
                          count_digits(x.n, &zeros) - DECIMAL_DIGITS_MAX); /* 9.99 became 10.0 */
}

/* ---- operations ---- */

bytes decimal_negate(arena *a, bytes x)
{
    return decimal_of(a, decimal_scale(x), bigint_negate(a, decimal_unscaled(x)));
}

bytes decimal_whole(arena *a, bytes x)
{
    int64_t scale = decimal_scale(x), zeros;
    bytes n = decimal_unscaled(x), left;
    if (scale <= 0)
        return scale < -SHIFT_MAX ? BYTES_LIT("\0") : bigint_shift10(a, n, (uint32_t)-scale);
    if (scale >= count_digits(n, &zeros))
        return BYTES_LIT("\0");
    return bigint_divide(a, n, bigint_shift10(a, BYTES_LIT("\1"), (uint32_t)scale), &left);
}

bytes decimal_share(arena *a, bytes x, int64_t n)
{
    return decimal_of(a, decimal_scale(x),
                      divide_rounded(a, decimal_unscaled(x), integer_of(a, n), HALF_EVEN));
}

/* Zeros are put behind x up to that scale, as many as a result may have. */
static number extended(arena *a, number x, int64_t scale)
{
    int64_t zeros, room = DECIMAL_DIGITS_MAX - count_digits(x.n, &zeros), by = scale - x.scale;
    by = by < room ? by : room;
    return by <= 0 ? x : (number){x.scale + by, bigint_shift10(a, x.n, (uint32_t)by)};
}

/* Of fine only the sign is left when its digits are too far behind those of coarse to be seen. */
static number visible(number coarse, number fine)
{
    int64_t zeros, first = fine.scale - count_digits(fine.n, &zeros) + 1;
    int64_t last = coarse.scale - count_digits(coarse.n, &zeros) + DECIMAL_DIGITS_MAX;
    last = last > coarse.scale ? last : coarse.scale;
    if (first <= last + 2)
        return fine;
    return (number){last + 3, is_negative(fine.n) ? BYTES_LIT("\xff") : BYTES_LIT("\1")};
}

const char *decimal_add(arena *a, bytes x, bytes y, bytes *ret)
{
    number l = number_of(x), r = number_of(y);
    number coarse = l.scale < r.scale ? l : r, fine = l.scale < r.scale ? r : l;
    if (is_zero(fine.n))
        return finish(a, rounded(a, extended(a, coarse, fine.scale)), ret);
    if (is_zero(coarse.n))
        return finish(a, rounded(a, fine), ret);
    if (fine.scale - coarse.scale > DECIMAL_DIGITS_MAX)
        fine = visible(coarse, fine);
    bytes n = bigint_shift10(a, coarse.n, (uint32_t)(fine.scale - coarse.scale));
    return finish(a, rounded(a, (number){fine.scale, bigint_add(a, n, fine.n)}), ret);
}

const char *decimal_multiply(arena *a, bytes x, bytes y, bytes *ret)
{
    number l = number_of(x), r = number_of(y);
    return finish(a, rounded(a, (number){l.scale + r.scale, bigint_multiply(a, l.n, r.n)}), ret);
}

/* Both with the same scale: then their integers divide as they do. */
static const char *align(arena *a, number *x, number *y)
{
    int64_t by = x->scale - y->scale;
    number *coarse = by < 0 ? x : y;
    if (by > SHIFT_MAX || by < -SHIFT_MAX)
        return "Overflow";
    coarse->n = bigint_shift10(a, coarse->n, (uint32_t)(by < 0 ? -by : by));
    coarse->scale = by < 0 ? y->scale : x->scale;
    return NULL;
}

/* 32 digits that count, and at least as many places as the operands have; then no zeros at the
 * end. */
const char *decimal_divide(arena *a, bytes x, bytes y, bytes *ret)
{
    enum { PLACES_MIN = 32, PLACES_MAX = 1000 };
    number l = number_of(x), r = number_of(y);
    int64_t zeros, first = count_digits(l.n, &zeros) - l.scale;
    first -= count_digits(r.n, &zeros) - r.scale;
    int64_t places = MAX(MAX(PLACES_MIN - first, PLACES_MIN), MAX(l.scale, r.scale));
    places = places < PLACES_MAX ? places : PLACES_MAX;
    if (is_zero(r.n))
        return "BigInteger divide by zero";
    l.scale -= places; /* so the quotient is whole */
    const char *wrong = align(a, &l, &r);
    if (wrong)
        return wrong;
    number q = {places, divide_rounded(a, l.n, r.n, HALF_UP)};
    count_digits(q.n, &zeros);
    return finish(a, is_zero(q.n) ? (number){0, q.n} : without_digits(a, q, zeros), ret);
}

/* x - y * q, where q = x / y without its fraction has the scale of x less that of y, or the nearest
 * that needs no digits. */
const char *decimal_remainder(arena *a, bytes x, bytes y, bytes *ret)
{
    number l = number_of(x), r = number_of(y);
    int64_t zeros, scale = l.scale - r.scale, fine = r.scale;
    if (is_zero(r.n))
        return "Division by zero";
    const char *wrong = align(a, &l, &r);
    if (wrong)
        return wrong;
    bytes left, q = bigint_divide(a, l.n, r.n, &left);
    count_digits(q, &zeros);
    if (scale < 0 && !is_zero(q))
        scale = MAX(scale, -zeros);
    scale = MAX(decimal_scale(x), scale + fine);
    return finish(a, without_digits(a, (number){l.scale, left}, l.scale - scale), ret);
}

bytes decimal_round(arena *a, bytes x)
{
    number n = number_of(x);
    int64_t zeros;
    if (is_zero(n.n) || n.scale > count_digits(n.n, &zeros))
        return decimal_of(a, 0, BYTES_LIT("\0"));
    n = n.scale < 0 ? extended(a, n, 0) : without_digits(a, n, n.scale);
    return decimal_of(a, (int32_t)n.scale, n.n);
}

/* ---- exp and log ----
 *
 * Series are summed in fixed point: integers that count units of 10^-FIXED_PLACES. Reducing the
 * argument by a power of ten costs at most 10 of these places, and bounds the length of a series.
 */

enum { FIXED_PLACES = 60, RESULT_DIGITS = 32 };

static bytes power_of_ten(arena *a, int64_t n)
{
    return bigint_shift10(a, BYTES_LIT("\1"), (uint32_t)n);
}

static bytes quotient(arena *a, bytes x, bytes by)
{
    bytes left;
    return bigint_divide(a, x, by, &left);
}

static bytes fixed_log_of_ten(arena *a)
{
    static const char text[] = "2302585092994045684017991454684364207601101488628772976033328";
    _Static_assert(sizeof text == FIXED_PLACES + 2, "one digit before the point");
    return bigint_from_digits(a, text, sizeof text - 1, false);
}

/* Rounds twice, since 9.99 may become 10.0. */
static const char *finish_significant(arena *a, number x, bytes *ret)
{
    int64_t zeros;
    x = without_digits(a, x, count_digits(x.n, &zeros) - RESULT_DIGITS);
    return finish(a, without_digits(a, x, count_digits(x.n, &zeros) - RESULT_DIGITS), ret);
}

/* 1 + r + r^2/2! + ..., for |r| < log 10. */
static bytes exp_series(arena *a, bytes r)
{
    arena scratch;
    arena_init(&scratch, 16 << 10);
    bytes one = power_of_ten(&scratch, FIXED_PLACES), sum = one, term = one, by = one;
    while (!is_zero(term)) {
        term = quotient(&scratch, bigint_multiply(&scratch, term, r), by);
        sum = bigint_add(&scratch, sum, term);
        by = bigint_add(&scratch, by, one);
    }
    sum = arena_copy(a, sum);
    arena_done(&scratch);
    return sum;
}

/* exp(k log 10 + r) = 10^k exp(r) */
const char *decimal_exp(arena *a, bytes x, bytes *ret)
{
    number n = number_of(x);
    int64_t zeros, whole_digits = count_digits(n.n, &zeros) - n.scale;
    if (is_zero(n.n))
        return finish(a, (number){0, BYTES_LIT("\1")}, ret);
    if (whole_digits > 10)
        return is_negative(n.n) ? "Underflow" : "Overflow";
    bytes r, fixed = whole_digits < -FIXED_PLACES ? BYTES_LIT("\0")
                     : n.scale > FIXED_PLACES     ? without_digits(a, n, n.scale - FIXED_PLACES).n
                                                  : extended(a, n, FIXED_PLACES).n;
    int64_t k = get_signed(bigint_divide(a, fixed, fixed_log_of_ten(a), &r));
    return finish_significant(a, (number){FIXED_PLACES - k, exp_series(a, r)}, ret);
}

/* atanh(z) / z = 1 + z^2/3 + z^4/5 + ..., for |z| < 0.6. */
static bytes atanh_series(arena *a, bytes z)
{
    arena scratch;
    arena_init(&scratch, 16 << 10);
    bytes one = power_of_ten(&scratch, FIXED_PLACES), sum = one, power = one;
    bytes square = quotient(&scratch, bigint_multiply(&scratch, z, z), one);
    for (int64_t by = 3; !is_zero(power); by += 2) {
        power = quotient(&scratch, bigint_multiply(&scratch, power, square), one);
        sum = bigint_add(&scratch, sum, quotient(&scratch, power, integer_of(&scratch, by)));
    }
    sum = arena_copy(a, sum);
    arena_done(&scratch);
    return sum;
}

/* x = m 10^k with 1/3 <= m < 10/3, and log m = 2 atanh((m - 1) / (m + 1)). The factor m - 1 stays
 * exact, so a number close to 1 loses no digits. Returns whether m is 1. */
static bool natural_log(arena *a, number x, number *ret, int64_t *ret_k)
{
    int64_t zeros, places = count_digits(bigint_multiply(a, x.n, BYTES_LIT("\3")), &zeros) - 1;
    bytes one = power_of_ten(a, places);
    bytes below = bigint_add(a, x.n, bigint_negate(a, one)), above = bigint_add(a, x.n, one);
    bytes series = atanh_series(a, quotient(a, bigint_shift10(a, below, FIXED_PLACES), above));
    bytes factor = quotient(a, bigint_multiply(a, bigint_add(a, series, series), one), above);
    *ret_k = places - x.scale;
    bytes tens = bigint_multiply(a, fixed_log_of_ten(a), integer_of(a, *ret_k));
    *ret = (number){places + FIXED_PLACES, bigint_add(a, bigint_multiply(a, below, factor),
                                                      bigint_multiply(a, tens, one))};
    return is_zero(below);
}

const char *decimal_log(arena *a, bytes x, bytes *ret)
{
    number n = number_of(x);
    int64_t k;
    if (is_zero(n.n) || is_negative(n.n))
        return "Natural log of number zero or less";
    if (natural_log(a, n, &n, &k) && k == 0)
        n.scale = 0;
    return finish_significant(a, n, ret);
}

const char *decimal_log10(arena *a, bytes x, bytes *ret)
{
    number n = number_of(x);
    int64_t k;
    if (is_zero(n.n) || is_negative(n.n))
        return "Log10 of number zero or less";
    if (natural_log(a, n, &n, &k))
        return finish(a, (number){0, integer_of(a, k)}, ret);
    n.n = quotient(a, bigint_shift10(a, n.n, FIXED_PLACES), fixed_log_of_ten(a));
    return finish_significant(a, n, ret);
}
