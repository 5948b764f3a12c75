/* Double.toString and Float.toString as in JDK 8 to 18, on which Cassandra runs.
 *
 * Those generate digits until the number is within half a unit of the last binary place (Steele and
 * White). The result always reads back as the same number, but is not always the shortest: whole
 * numbers below 2^63 keep more digits, and the interval is symmetric at powers of two. Small cases
 * are computed in 32 or 64 bits, where the test for the last digit can overflow.
 */
#include <gmp.h>
#include <math.h>
#include <stdio.h>

#include "cql/java/machine.h"

/* odd * 2^(exponent - bits + 1), from a format with `precision` significant bits */
typedef struct binary {
    uint64_t odd;
    int bits, exponent, precision;
} binary;

/* d[0].d[1]d[2]... * 10^exponent */
typedef struct scientific {
    char d[24];
    int n, exponent;
} scientific;

static int at_least_zero(int n)
{
    return n > 0 ? n : 0;
}

static binary binary_of(value v)
{
    binary b;
    uint64_t mantissa = (uint64_t)ldexp(frexp(fabs(v.d), &b.exponent), 53);
    int least = v.id == C_FLOAT ? -126 : -1022;
    b.exponent--;
    b.odd = mantissa >> __builtin_ctzll(mantissa);
    b.bits = 53 - __builtin_ctzll(mantissa);
    b.precision = (v.id == C_FLOAT ? 24 : 53) - at_least_zero(least - b.exponent);
    return b;
}

static void whole_digits(binary b, scientific *out)
{
    uint64_t whole = b.odd << (b.exponent - b.bits + 1), unit = 1;
    int dropped = 0;
    for (uint64_t noise = 1ull << at_least_zero(b.exponent - b.precision - 1); noise >= 10;
         noise /= 10, dropped++)
        unit *= 10;
    out->n =
        snprintf(out->d, sizeof out->d, "%llu", (unsigned long long)((whole + unit / 2) / unit));
    out->exponent = out->n - 1 + dropped;
    while (out->d[out->n - 1] == '0')
        out->n--;
}

static void round_up(scientific *s)
{
    int i = s->n - 1;
    while (i > 0 && s->d[i] == '9')
        s->d[i--] = '0';
    s->exponent += s->d[i] == '9';
    s->d[i] = (char)(s->d[i] == '9' ? '1' : s->d[i] + 1);
}

/* The number is rest / unit, and may be off by margin / unit. */
typedef struct fraction {
    mpz_t rest, unit, margin, scratch;
    unsigned width; /* of the JDK's arithmetic; 0: unlimited */
} fraction;

/* Returns the JDK's estimate of the bits of 5^fives * 2^twos. */
static int init_power(mpz_t z, int fives, int twos)
{
    mpz_init(z);
    mpz_ui_pow_ui(z, 5, (unsigned)fives);
    int bits = fives > 26 ? 3 * fives : fives ? (int)mpz_sizeinbase(z, 2) : 0;
    mpz_mul_2exp(z, z, (unsigned)twos);
    return bits + twos;
}

static void fraction_init(fraction *f, binary b, int exponent)
{
    int up = at_least_zero(-exponent), down = at_least_zero(exponent);
    int rest = up + b.exponent - b.bits + 1, margin = up + b.exponent - b.precision - (b.bits == 1);
    int common = margin < down ? margin : down;
    int rest_bits = b.bits + init_power(f->rest, up, rest - common);
    int unit_bits = init_power(f->scratch, down + 1, down - common + 1);
    int most = rest_bits > unit_bits ? rest_bits : unit_bits;
    init_power(f->unit, down, down - common);
    init_power(f->margin, up, margin - common);
    mpz_mul_ui(f->rest, f->rest, b.odd);
    f->width = most < 32 ? 32 : most < 64 ? 64 : 0;
}

static void wrap(mpz_t z, unsigned width)
{
    if (width)
        mpz_set_si(z, width == 32 ? (int32_t)mpz_get_ui(z) : (int64_t)mpz_get_ui(z));
}

/* low, high: the digit, or the next greater one, is close enough to be the last. */
static char next_digit(fraction *f, bool *low, bool *high)
{
    mpz_tdiv_qr(f->scratch, f->rest, f->rest, f->unit);
    char digit = (char)('0' + mpz_get_ui(f->scratch));
    mpz_mul_ui(f->rest, f->rest, 10);
    mpz_mul_ui(f->margin, f->margin, 10);
    wrap(f->margin, f->width);
    bool overflow = mpz_sgn(f->margin) <= 0;
    mpz_add(f->scratch, f->rest, f->margin);
    if (!overflow)
        wrap(f->scratch, f->width);
    mpz_submul_ui(f->scratch, f->unit, 10);
    *low = overflow || mpz_cmp(f->rest, f->margin) < 0;
    *high = overflow || mpz_sgn(f->scratch) > (f->width ? 0 : -1);
    return digit;
}

static void fraction_digits(binary b, scientific *out)
{
    fraction f;
    bool low, high;
    /* The logarithm from its tangent at 1.5: exact or one too high. */
    double mantissa = ldexp((double)b.odd, 1 - b.bits);
    out->exponent =
        (int)floor((mantissa - 1.5) * 0.289529654 + 0.176091259 + b.exponent * 0.301029995663981);
    fraction_init(&f, b, out->exponent);
    out->d[0] = next_digit(&f, &low, &high);
    out->n = out->d[0] != '0' || high;
    out->exponent -= !out->n;
    if (out->exponent < -3 || out->exponent >= 8) /* scientific notation shows two digits */
        low = high = false;
    while (!low && !high && out->n < (int)sizeof out->d)
        out->d[out->n++] = next_digit(&f, &low, &high);
    mpz_submul_ui(f.rest, f.unit, 5);
    int above_half = mpz_sgn(f.rest);
    if (out->n && high && (!low || above_half > 0 || (above_half == 0 && out->d[out->n - 1] & 1)))
        round_up(out);
    mpz_clears(f.rest, f.unit, f.margin, f.scratch, NULL);
}

static void lay_out(const scientific *s, char *out)
{
    bool plain = s->exponent >= -3 && s->exponent < 7;
    int point = plain ? s->exponent + 1 : 1; /* digits before it */
    for (int i = point > 0 ? 0 : point - 1; i < s->n || i <= point; i++) {
        if (i == point)
            *out++ = '.';
        *out++ = (char)(i >= 0 && i < s->n ? s->d[i] : '0');
    }
    *out = 0;
    if (!plain)
        snprintf(out, 8, "E%d", (int16_t)s->exponent);
}

void real_print(value v, char out[PRIMITIVE_TEXT_MAX])
{
    scientific s = {0};
    if (!isfinite(v.d)) {
        snprintf(out, PRIMITIVE_TEXT_MAX, "%s",
                 isnan(v.d) ? "NaN"
                 : v.d < 0  ? "-Infinity"
                            : "Infinity");
        return;
    }
    if (signbit(v.d))
        *out++ = '-';
    if (v.d != 0) {
        binary b = binary_of(v);
        (b.exponent < 63 && b.bits <= b.exponent + 1 ? whole_digits : fraction_digits)(b, &s);
    }
    lay_out(&s, out);
}
