/* digits.h: integers as decimal text, for loops in which printf would take most of the time. */
#pragma once
#include "base/buf.h"

/* Appends at least `width` digits, which is at most 20. */
static inline void digits_put(buf *out, uint64_t n, unsigned width)
{
    char text[20], *const end = text + sizeof text, *p = end;
    do
        *--p = (char)('0' + n % 10);
    while ((n /= 10) || p > end - width);
    buf_put(out, p, (size_t)(end - p));
}

static inline void digits_put_signed(buf *out, int64_t n)
{
    if (n < 0)
        buf_u8(out, '-');
    digits_put(out, n < 0 ? -(uint64_t)n : (uint64_t)n, 1);
}
