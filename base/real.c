#include "base/real.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>

#include "base/formats/charconv.h"

/* Rounds to the least precision, from the given one up, that reads back as d. */
static char *round_exactly(char *out, double d, bool single, int precision, charconv_style style)
{
    for (double back;; precision++) {
        char *end = charconv_rounded(out, d, precision, style);
        if (charconv_parse(out, end, single, &back) && back == d)
            return end;
    }
}

/* The digits are those of d when it is rounded, and at least two. That makes them other than the
 * shortest in the least numbers, and in some powers of two, whose neighbor below is nearer. */
static char *print_scientific(char *out, double d, bool single)
{
    int exponent;
    if (fabs(d) < (single ? (double)FLT_MIN : DBL_MIN) || fabs(frexp(d, &exponent)) == 0.5)
        return round_exactly(out, d, single, 1, CHARCONV_E);
    return charconv_shortest(out, d, single, CHARCONV_E);
}

/* "1e+07" becomes "1.0E7". */
static void put_scientific(buf *out, double d, bool single)
{
    char text[CHARCONV_MAX];
    const char *end = print_scientific(text, d, single), *e = end - (end[-4] == 'e' ? 4 : 5);
    const char *exponent = e + 2 + (e[2] == '0');
    buf_put(out, text, (size_t)(e - text));
    if (e - text == 1 + (d < 0))
        buf_str(out, ".0");
    buf_put(out, "E-", e[1] == '-' ? 2 : 1);
    buf_put(out, exponent, (size_t)(end - exponent));
}

void real_put(buf *out, double d, bool single)
{
    if ((fabs(d) >= 1e-3 && fabs(d) < 1e7) || d == 0) {
        char *text = (char *)buf_reserve(out, CHARCONV_MAX);
        out->n += (size_t)(charconv_shortest(text, d, single, CHARCONV_F) - text);
        if (d == (int)d)
            buf_str(out, ".0");
    } else if (isfinite(d)) {
        put_scientific(out, d, single);
    } else {
        buf_str(out, isnan(d) ? "NaN" : d < 0 ? "-Infinity" : "Infinity");
    }
}

void real_put_rounded(buf *out, double d, int digits)
{
    char *text = (char *)buf_reserve(out, CHARCONV_MAX);
    out->n += (size_t)(charconv_rounded(text, d, digits, CHARCONV_G) - text);
}

void real_put_exact(buf *out, double d, bool single)
{
    char *text = (char *)buf_reserve(out, CHARCONV_MAX);
    char *end = round_exactly(text, d, single, single ? FLT_DIG : DBL_DIG, CHARCONV_G);
    out->n += (size_t)(end - text);
}

/* The C library is left with leading blanks and "+", hexadecimal numbers, and those out of range.
 */
double real_scan(const char *text, bool single, char **ret_end)
{
    double d;
    const char *end = charconv_parse(text, text + strlen(text), single, &d);
    if (!end || *end == 'x' || *end == 'X')
        return single ? strtof(text, ret_end) : strtod(text, ret_end);
    if (ret_end)
        *ret_end = (char *)end;
    return d;
}
