/* decode.h: the building blocks of the readers in thrift_gen.c. generate.py generates one reader
 * for each struct and container of the IDL.
 *
 * A reader takes the position where its value begins and returns the position after it, or NULL
 * after an error. It allocates an array only after checking its count against the bytes that
 * remain, and checks every allocation against `budget`. The structs of the IDL nest to a small,
 * fixed depth, and so do the readers; unknown fields go to scan.c.
 */
#pragma once
#include "base/arena.h"
#include "base/buf.h"
#include "base/memory_budget.h"
#include "proto/thrift/table.h"

struct thrift_decoder {
    const uint8_t *end;
    arena *arena;
    size_t budget; /* bytes that may still be allocated */
    err_info *err;
    bool no_memory;
};

/* ---- errors; all return NULL ---- */
void *decode_cut_off(thrift_decoder *d, const char *where);
void *decode_too_large(thrift_decoder *d);
void *decode_no_memory(thrift_decoder *d);
void *decode_cut_bytes(thrift_decoder *d, const uint8_t *p, uint32_t n);
void *decode_twice(thrift_decoder *d, const thrift_struct *st, unsigned field);
void *decode_missing(thrift_decoder *d, const thrift_struct *st, uint64_t seen);

static inline size_t decode_left(const thrift_decoder *d, const uint8_t *p)
{
    return (size_t)(d->end - p);
}

static inline void *decode_take(thrift_decoder *d, size_t n)
{
    if (__builtin_expect(n > d->budget, 0))
        return decode_too_large(d);
    if (n > (size_t)(d->arena->end - d->arena->at) && !account_try(arena_account(d->arena), n))
        return decode_no_memory(d);
    d->budget -= n;
    return arena_alloc(d->arena, n);
}

/* ---- single values ---- */
static inline const uint8_t *decode_bytes(thrift_decoder *d, const uint8_t *p, bytes *to)
{
    if (__builtin_expect(decode_left(d, p) < 4, 0))
        return decode_cut_off(d, "a string");
    uint32_t n = get_be32(p);
    p += 4;
    if (__builtin_expect(n > decode_left(d, p), 0))
        return decode_cut_bytes(d, p, n);
    *to = bytes_of(p, n);
    return p + n;
}

static inline const uint8_t *decode_bool(thrift_decoder *d, const uint8_t *p, bool *to)
{
    if (decode_left(d, p) < 1)
        return decode_cut_off(d, "a number");
    *to = *p != 0;
    return p + 1;
}

static inline const uint8_t *decode_i32(thrift_decoder *d, const uint8_t *p, int32_t *to)
{
    if (decode_left(d, p) < 4)
        return decode_cut_off(d, "a number");
    *to = (int32_t)get_be32(p);
    return p + 4;
}

static inline const uint8_t *decode_i64(thrift_decoder *d, const uint8_t *p, int64_t *to)
{
    if (decode_left(d, p) < 8)
        return decode_cut_off(d, "a number");
    *to = (int64_t)get_be64(p);
    return p + 8;
}

static inline const uint8_t *decode_double(thrift_decoder *d, const uint8_t *p, double *to)
{
    int64_t bits = 0;
    p = decode_i64(d, p, &bits);
    memcpy(to, &bits, sizeof bits);
    return p;
}

/* ---- structs ---- */
/* Combines the wire type and the id of a field into one number: the three bytes in wire order. */
#define DECODE_HEAD(wire, id) ((uint32_t)(wire) << 16 | (uint16_t)(id))

/* Reads the header of the next field. Sets *ret to 0 at the end of the struct. */
static inline const uint8_t *decode_head(thrift_decoder *d, const uint8_t *p,
                                         const thrift_struct *st, uint32_t *ret)
{
    size_t left = decode_left(d, p);
    if (__builtin_expect(left >= 3 && *p != WIRE_STOP, 1)) {
        *ret = DECODE_HEAD(p[0], get_be16(p + 1));
        return p + 3;
    }
    *ret = 0;
    return left && *p == WIRE_STOP ? p + 1 : decode_cut_off(d, st->name);
}

/* Handles a field whose id and wire type match no field of the struct. Skips it if the id is
 * unknown, and fails otherwise. */
const uint8_t *decode_odd_field(thrift_decoder *d, const uint8_t *p, const thrift_struct *st,
                                uint32_t head);

/* Every struct reader uses DECODE_ONCE and decode_end. */
#define DECODE_ONCE(field)                                                                         \
    if (seen & 1ull << (field))                                                                    \
        return decode_twice(d, st, field);                                                         \
    seen |= 1ull << (field)

__attribute__((always_inline)) static inline const uint8_t *
decode_end(thrift_decoder *d, const uint8_t *p, const thrift_struct *st, uint64_t seen)
{
    return __builtin_expect(p && st->required & ~seen, 0) ? decode_missing(d, st, seen) : p;
}

/* ---- containers ---- */
/* Reads the header of a list, and allocates the array for its elements. */
const uint8_t *decode_list(thrift_decoder *d, const uint8_t *p, const thrift_type *t,
                           thrift_any_list *ret);
const uint8_t *decode_map(thrift_decoder *d, const uint8_t *p, const thrift_type *t,
                          thrift_any_list *ret);
