#include "tools/cqlsh/format/number.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/real.h"

/* The digits that cqlsh shows: those before the point do not count, unless the number is so large
 * or small that it gets an exponent. */
static int shown_digits(double v, int digits)
{
    int exponent = fabs(v) > DBL_EPSILON ? (int)log10(fabs(v)) : -999;
    return exponent >= -4 && exponent < digits ? digits + exponent + 1 : digits;
}

/* Numbers with few digits, as people have them, are an integer over a power of ten that are both
 * exact: their quotient is then what the text reads as. 0: none of those. */
static int print_short(char *to, size_t room, double v, bool single)
{
    static const double powers[] = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11};
    double size = fabs(v);
    if (size < 1e-4 || size >= 1e6)
        return 0;
    for (int d = 0; d < (single ? 8 : 12) && size * powers[d] < (single ? 1e9 : 1e15); d++) {
        int64_t n = (int64_t)(size * powers[d] + 0.5), power = (int64_t)powers[d];
        double back = (double)n / powers[d];
        if (single ? (float)back != (float)size : back != size)
            continue;
        int end = snprintf(to, room, "%s%lld", v < 0 ? "-" : "", (long long)(n / power));
        return d ? end +
                       snprintf(to + end, room - (size_t)end, ".%0*lld", d, (long long)(n % power))
                 : end;
    }
    return 0;
}

void number_put(buf *out, double v, const number_form *form)
{
    char text[64];
    buf digits = {0};
    if (isnan(v) || isinf(v)) {
        buf_str(out, isnan(v) ? "NaN" : v < 0 ? "-Infinity" : "Infinity");
        return;
    }
    const int n = form->digits ? 0 : print_short(text, sizeof text, v, form->single);
    if (form->digits)
        buf_printf(&digits, "%.*g", shown_digits(v, form->digits), v);
    else if (!n)
        real_put_exact(&digits, v, form->single);
    number_put_digits(out, n ? bytes_of(text, (size_t)n) : buf_view(&digits), form);
    buf_done(&digits);
}

void number_put_digits(buf *out, bytes d, const number_form *form)
{
    size_t i = 0, whole = 0;
    if (d.n && (d.p[0] == '-' || d.p[0] == '+'))
        buf_u8(out, d.p[i++]);
    while (i + whole < d.n && d.p[i + whole] >= '0' && d.p[i + whole] <= '9')
        whole++;
    for (; whole; whole--, i++) {
        buf_u8(out, d.p[i]);
        if (form->thousands && whole > 1 && whole % 3 == 1)
            buf_str(out, form->thousands);
    }
    if (i < d.n && d.p[i] == '.') {
        buf_str(out, form->decimal ? form->decimal : ".");
        i++;
    }
    buf_put(out, d.p + i, d.n - i);
}

static bool starts(bytes s, const char *with)
{
    size_t n = with ? strlen(with) : 0;
    return n && s.n >= n && !memcmp(s.p, with, n);
}

/* Between thousands stand groups of three; some write two before the last three. */
bool number_clean(bytes s, const number_form *form, buf *out)
{
    const char *point = form->decimal ? form->decimal : ".";
    size_t group = 0;
    bool grouped = false, fraction = false;
    while (s.n) {
        if (!fraction && starts(s, form->thousands)) {
            if (group == 0 || (grouped && group != 2 && group != 3))
                return false;
            grouped = true;
            group = 0;
            s = bytes_of(s.p + strlen(form->thousands), s.n - strlen(form->thousands));
            continue;
        }
        bool digit = s.p[0] >= '0' && s.p[0] <= '9';
        if (!digit && grouped && !fraction && group != 3)
            return false;
        if (starts(s, point)) {
            buf_u8(out, fraction ? '?' : '.');
            fraction = true;
            s = bytes_of(s.p + strlen(point), s.n - strlen(point));
            continue;
        }
        if (s.p[0] == '.') /* a point that is neither */
            return false;
        group += digit;
        buf_u8(out, s.p[0]);
        s = bytes_of(s.p + 1, s.n - 1);
    }
    return !grouped || fraction || group == 3;
}
