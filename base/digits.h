/* digits.h: integers as decimal text, for loops in which printf would take most of the time. */
#pragma once
#include "base/buf.h"

/* Writes the last `width` digits, and returns their end. */
static inline uint8_t *digits_write(uint8_t *to, uint64_t n, unsigned width)
{
    for (uint8_t *p = to + width; p > to; n /= 10)
        *--p = (uint8_t)('0' + n % 10);
    return to + width;
}

/* Appends at least `width` digits, which is not 0. */
static inline void digits_put(buf *out, uint64_t n, unsigned width)
{
    unsigned needed = 1;
    for (uint64_t limit = 10; needed < 20 && n >= limit; limit *= 10)
        needed++;
    width = needed > width ? needed : width;
    digits_write(buf_reserve(out, width), n, width);
    out->n += width;
}

static inline void digits_put_signed(buf *out, int64_t n)
{
    if (n < 0)
        buf_u8(out, '-');
    digits_put(out, n < 0 ? -(uint64_t)n : (uint64_t)n, 1);
}
