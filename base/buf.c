#include "base/buf.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/arena.h"

const uint8_t bytes_unset_mark[1] = {0};

void buf_done(buf *b)
{
    if (b->p) /* jemalloc takes its slow path for NULL */
        free(b->p);
    *b = (buf){0};
}

bytes buf_finish(buf *b, arena *a)
{
    bytes content = arena_copy(a, buf_view(b));
    buf_done(b);
    return content;
}

char *buf_finish_str(buf *b, arena *a)
{
    char *content = arena_str(a, buf_view(b));
    buf_done(b);
    return content;
}

void buf_grow(buf *b, size_t more)
{
    size_t cap = b->cap ? b->cap * 2 : 256;
    if (cap < b->n + more)
        cap = b->n + more;
    b->p = xrealloc(b->p, cap);
    b->cap = cap;
}

void buf_nullable(buf *b, bytes s)
{
    buf_vint(b, s.p ? s.n + 1 : 0);
    buf_bytes(b, s);
}

void buf_printf(buf *b, const char *fmt, ...)
{
    va_list ap, again;
    va_start(ap, fmt);
    va_copy(again, ap);
    size_t room = b->cap - b->n;
    int n = vsnprintf(room ? (char *)b->p + b->n : NULL, room, fmt, ap);
    va_end(ap);
    if ((size_t)n >= room)
        vsnprintf((char *)buf_reserve(b, (size_t)n + 1), (size_t)n + 1, fmt, again);
    va_end(again);
    b->n += (size_t)n;
}

void buf_shift(buf *b, size_t n)
{
    b->n -= n;
    if (b->n)
        memmove(b->p, b->p + n, b->n);
}

uint64_t rd_vint_long(reader *r)
{
    uint64_t v = 0;
    for (int shift = 0; shift < 64; shift += 7) {
        uint8_t c = rd_u8(r);
        v |= (uint64_t)(c & 0x7f) << shift;
        if (!(c & 0x80))
            return v;
    }
    r->bad = true;
    return 0;
}

int64_t rd_svint(reader *r)
{
    uint64_t v = rd_vint(r);
    return (int64_t)(v >> 1) ^ -(int64_t)(v & 1);
}

bytes rd_nullable(reader *r)
{
    uint64_t n = rd_vint(r);
    return n ? rd_take(r, n - 1) : BYTES_NULL;
}

double get_real(bytes v)
{
    double d = 0;
    float f;
    if (v.n == 8) {
        uint64_t u = get_be64(v.p);
        memcpy(&d, &u, 8);
    } else if (v.n == 4) {
        uint32_t u = get_be32(v.p);
        memcpy(&f, &u, 4);
        d = f;
    }
    return d;
}
