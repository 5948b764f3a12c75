#include "base/text.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

void text_put_quoted(buf *out, bytes text, char quote)
{
    buf_u8(out, (uint8_t)quote);
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] == quote)
            buf_u8(out, (uint8_t)quote);
        buf_u8(out, text.p[i]);
    }
    buf_u8(out, (uint8_t)quote);
}

char *text_quote(arena *a, const char *text, char quote)
{
    buf out = {0};
    text_put_quoted(&out, bytes_str(text), quote);
    return buf_finish_str(&out, a);
}

bytes text_trim(bytes text, const char *blanks)
{
    size_t n = strlen(blanks);
    while (text.n && memchr(blanks, text.p[0], n))
        text = bytes_from(text, 1);
    while (text.n && memchr(blanks, text.p[text.n - 1], n))
        text.n--;
    return text;
}

bool text_is_among(const char *text, const char *const *list, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (strcmp(text, list[i]) == 0)
            return true;
    return false;
}

const char *text_short_class(const char *name)
{
    const char *dot = strrchr(name, '.');
    return dot ? dot + 1 : name;
}

bool text_to_int(const char *text, int least, int most, int *ret)
{
    char *end;
    long long n = strtoll(text, &end, 10);
    if (end == text || *end || n < least || n > most)
        return false;
    *ret = (int)n;
    return true;
}

/* "[-]d.ddde+xx" in Java's way: from 0.001 up to 10 million plain, else "d.ddE-x". */
static void put_digits(buf *out, const char *s)
{
    char digits[32];
    int n = 0, exponent = 0;
    if (*s == '-')
        buf_u8(out, (uint8_t)*s++);
    for (; *s && *s != 'e'; s++)
        if (*s != '.')
            digits[n++] = *s;
    if (*s)
        exponent = atoi(s + 1);
    while (n > 1 && digits[n - 1] == '0')
        n--;
    bool plain = exponent >= -3 && exponent < 7;
    int before = plain ? exponent + 1 : 1; /* digits before the point */
    if (before <= 0)
        buf_put(out, "0.000", (size_t)(2 - before));
    for (int i = 0; i < before; i++)
        buf_u8(out, i < n ? (uint8_t)digits[i] : '0');
    if (before > 0)
        buf_u8(out, '.');
    int from = before > 0 ? before : 0;
    buf_put(out, n > from ? digits + from : "0", n > from ? (size_t)(n - from) : 1);
    if (!plain)
        buf_printf(out, "E%d", exponent);
}

void text_put_real(buf *out, double d, bool single)
{
    char s[40];
    if (isnan(d) || isinf(d)) {
        buf_str(out, isnan(d) ? "NaN" : d < 0 ? "-Infinity" : "Infinity");
        return;
    }
    bool tiny = fabs(d) < (single ? (double)FLT_MIN : DBL_MIN); /* it has fewer digits */
    for (int digits = tiny ? 2 : single ? 6 : 15;; digits++) {
        snprintf(s, sizeof s, "%.*e", digits - 1, d);
        if (single ? strtof(s, NULL) == (float)d : strtod(s, NULL) == d)
            break;
    }
    put_digits(out, s);
}

void name_list_add(name_list *l, const char *name)
{
    if (l->n++ < l->most)
        l->shown = l->shown ? arena_printf(l->arena, "%s, %s", l->shown, name)
                            : arena_strdup(l->arena, name);
}

const char *name_list_text(const name_list *l)
{
    return l->n > l->most ? arena_printf(l->arena, "%s and %u more", l->shown, l->n - l->most)
                          : l->shown;
}
