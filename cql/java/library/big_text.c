/* BigInteger and BigDecimal from and to text. */
#include "cql/java/library/big.h"

enum { DIGITS_MAX = 1 << 16 };

char *co_fn big_digits(machine *m, value v)
{
    char *out = big_spend(m, v) ? machine_alloc(m, mpz_sizeinbase(v.big->unscaled, 10) + 2) : NULL;
    return out ? mpz_get_str(out, 10, v.big->unscaled) : NULL;
}

void co_fn big_print(machine *m, value v, utf16 *out)
{
    const char *digits = big_digits(m, v);
    if (!digits)
        return;
    if (*digits == '-')
        utf16_add_char(m, out, (uint32_t)*digits++);
    int64_t n = (int64_t)strlen(digits), exponent = n - 1 - v.big->scale;
    bool plain = v.big->scale >= 0 && exponent >= -6;
    int64_t point = plain ? exponent + 1 : 1; /* digits before it */
    for (int64_t i = point > 0 ? 0 : point - 1; i < n && !m->stopped; i++) {
        if (i == point)
            utf16_add_char(m, out, '.');
        utf16_add_char(m, out, i < 0 ? '0' : (uint32_t)digits[i]);
    }
    if (!plain)
        utf16_add_ascii(m, out, arena_printf(m->arena, "E%+lld", (long long)exponent));
}

/* Returns whether it is a minus. */
static bool take_sign(utf16 s, size_t *i)
{
    return *i < s.n && (s.p[*i] == '-' || s.p[*i] == '+') && s.p[(*i)++] == '-';
}

/* Appends them in ASCII; returns how many there were. */
static size_t take_digits(utf16 s, size_t *i, char *out)
{
    size_t n = 0;
    for (; *i < s.n && digit_value(s.p[*i]) >= 0; ++*i)
        out[n++] = (char)('0' + digit_value(s.p[*i]));
    out[n] = 0;
    return n;
}

/* False: it is malformed or out of range. */
static bool take_exponent(utf16 s, size_t *i, int64_t *ret)
{
    bool negative = take_sign(s, i);
    size_t first = *i;
    for (*ret = 0; *i < s.n && digit_value(s.p[*i]) >= 0 && *ret <= INT32_MAX; ++*i)
        *ret = 10 * *ret + digit_value(s.p[*i]);
    *ret = negative ? -*ret : *ret;
    return *i > first && *ret == (int32_t)*ret;
}

value co_fn big_parse(machine *m, class_id id, utf16 s)
{
    if (s.n > DIGITS_MAX)
        return big_too_long(m);
    char *digits = machine_spend(m, 4 * s.n) ? machine_alloc(m, s.n + 1) : NULL;
    if (!digits)
        return NIL;
    size_t i = 0;
    bool negative = take_sign(s, &i), decimal = id == C_BIG_DECIMAL, valid = true;
    size_t whole = take_digits(s, &i, digits);
    int64_t scale = 0, exponent = 0;
    if (decimal && i < s.n && s.p[i] == '.' && ++i)
        scale = (int64_t)take_digits(s, &i, digits + whole);
    if (decimal && i < s.n && (s.p[i] | 0x20) == 'e' && ++i)
        valid = take_exponent(s, &i, &exponent);
    if (!valid || !*digits || i < s.n || scale - exponent > INT32_MAX)
        return number_malformed(m, s);
    mpz_t z;
    mpz_init_set_str(z, digits, 10);
    if (negative)
        mpz_neg(z, z);
    return big_new(m, id, z, scale - exponent);
}
