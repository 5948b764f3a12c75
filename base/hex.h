/* hex.h: bytes as hexadecimal digits, which are written in lower case and read in either. */
#pragma once
#include "base/arena.h"
#include "base/buf.h"

/* The value of a digit; -1 for any other character. */
static inline int hex_digit(uint8_t c)
{
    const unsigned digit = c - (unsigned)'0', letter = (c | 32u) - 'a';
    /* Without branches, which random digits would mislead. */
    return (int)((digit < 10) * (digit + 1) + (letter < 6) * (letter + 11)) - 1;
}

/* Writes 2 * b.n digits and a NUL. Returns out. */
char *hex_format(bytes b, char *out);
void hex_put(buf *out, const char *prefix, bytes b);
char *hex_text(arena *a, const char *prefix, bytes b);
/* If the number of digits is odd, the first digit alone makes the first byte. Returns null if a
 * character is not a hexadecimal digit. */
bytes hex_parse(arena *a, bytes text);
