/* bytes.h: a borrowed run of bytes.
 *
 * Owner:  whoever the callee says; a `bytes` never owns what it points at.
 * Null:   p == NULL is "no value" (CQL null); p != NULL with n == 0 is an empty value.
 */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>

typedef struct bytes {
    const uint8_t *p;
    size_t n;
} bytes;

#define BYTES_NULL ((bytes){NULL, 0})
#define BYTES_EMPTY ((bytes){(const uint8_t *)"", 0})
/* A string literal, without its NUL. */
#define BYTES_LIT(s) ((bytes){(const uint8_t *)(s), sizeof(s) - 1})

/* "Leave it as it is": a bound value that the client did not set (told apart by its address). */
extern const uint8_t bytes_unset_mark[1];
#define BYTES_UNSET ((bytes){bytes_unset_mark, 0})

static inline bytes bytes_of(const void *p, size_t n)
{
    return (bytes){p, n};
}

static inline bytes bytes_str(const char *s)
{
    return (bytes){(const uint8_t *)s, strlen(s)};
}

/* Without its first n bytes, which it has. */
static inline bytes bytes_from(bytes b, size_t n)
{
    return (bytes){b.p + n, b.n - n};
}

static inline bool bytes_is_null(bytes b)
{
    return b.p == NULL;
}

static inline bool bytes_is_unset(bytes b)
{
    return b.p == bytes_unset_mark;
}

/* Null equals only null. */
static inline bool bytes_eq(bytes a, bytes b)
{
    if (!a.p || !b.p)
        return !a.p && !b.p;
    return a.n == b.n && (a.n == 0 || memcmp(a.p, b.p, a.n) == 0);
}

/* Unsigned byte order, the shorter first on a common prefix; null first of all. */
static inline int bytes_cmp(bytes a, bytes b)
{
    size_t n = a.n < b.n ? a.n : b.n;
    int c = n ? memcmp(a.p, b.p, n) : 0;
    if (c)
        return c;
    if (a.n != b.n)
        return a.n < b.n ? -1 : 1;
    return (int)!!a.p - (int)!!b.p;
}

/* bytes_cmp for qsort and bsearch. */
static inline int bytes_order(const void *a, const void *b)
{
    return bytes_cmp(*(const bytes *)a, *(const bytes *)b);
}

static inline bool bytes_eq_str(bytes a, const char *s)
{
    return bytes_eq(a, bytes_str(s));
}

/* Equal but for the case of ASCII letters. Null equals empty. */
static inline bool bytes_eq_nocase(bytes a, bytes b)
{
    return a.n == b.n && (a.n == 0 || strncasecmp((const char *)a.p, (const char *)b.p, a.n) == 0);
}

static inline bool bytes_eq_str_nocase(bytes a, const char *s)
{
    return bytes_eq_nocase(a, bytes_str(s));
}

/* Two moves of `each` bytes, which may overlap, cover up to twice as many. */
static inline void put_ends(uint8_t *p, bytes b, size_t each)
{
    memcpy(p, b.p, each);
    memcpy(p + b.n - each, b.p + b.n - each, each);
}

/* Writes at p; returns what is behind. For keys and cells, most of which take less time to copy
 * than memcpy does to be called. */
static inline uint8_t *put_bytes(uint8_t *p, bytes b)
{
    if (b.n > 64)
        memcpy(p, b.p, b.n);
    else if (b.n > 32)
        put_ends(p, b, 32);
    else if (b.n > 16)
        put_ends(p, b, 16);
    else if (b.n > 8)
        put_ends(p, b, 8);
    else if (b.n >= 4)
        put_ends(p, b, 4);
    else if (b.n >= 2)
        put_ends(p, b, 2);
    else if (b.n)
        *p = *b.p;
    return p + b.n;
}
