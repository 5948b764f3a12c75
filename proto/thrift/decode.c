/* decode.c: what the readers of thrift_gen.c share and seldom need, and the first of them. */
#include "proto/thrift/decode.h"

#include "proto/thrift/scan.h"

enum { BUDGET_BASE = 1 << 20, BUDGET_PER_BYTE = 16 };

/* ---- errors ---- */

void *decode_cut_off(thrift_decoder *d, const char *where)
{
    err_set(d->err, ERR_PROTOCOL, "Thrift message ends within %s", where);
    return NULL;
}

void *decode_too_large(thrift_decoder *d)
{
    err_set(d->err, ERR_PROTOCOL, "Decoding the Thrift message would need too much memory");
    return NULL;
}

void *decode_no_memory(thrift_decoder *d)
{
    d->no_memory = true;
    return NULL;
}

void *decode_cut_bytes(thrift_decoder *d, const uint8_t *p, uint32_t n)
{
    err_set(d->err, ERR_PROTOCOL, "Thrift string of %d bytes, but %zu remain", (int32_t)n,
            decode_left(d, p));
    return NULL;
}

void *decode_twice(thrift_decoder *d, const thrift_struct *st, unsigned field)
{
    err_set(d->err, ERR_PROTOCOL, "field '%s' of Thrift %s occurs twice", st->fields[field].name,
            st->name);
    return NULL;
}

void *decode_missing(thrift_decoder *d, const thrift_struct *st, uint64_t seen)
{
    err_set(d->err, ERR_PROTOCOL, "required field '%s' of Thrift %s is missing",
            st->fields[__builtin_ctzll(st->required & ~seen)].name, st->name);
    return NULL;
}

/* ---- fields that we do not know ---- */

static const uint8_t *skip_value(thrift_decoder *d, const uint8_t *p, uint8_t wire)
{
    thrift_scan s;
    s.at = 0;
    bytes rest = bytes_of(p, decode_left(d, p));
    int r = thrift_scan_begin(&s, wire, d->err);
    if (r == 0)
        r = thrift_scan_step(&s, rest, rest.n, d->err);
    return r < 0 ? NULL : p + s.at;
}

const uint8_t *decode_odd_field(thrift_decoder *d, const uint8_t *p, const thrift_struct *st,
                                uint32_t head)
{
    uint8_t wire = (uint8_t)(head >> 16);
    for (unsigned i = 0; i < st->n_fields; i++) {
        const thrift_field *f = &st->fields[i];
        if (f->id != (int16_t)head)
            continue;
        err_set(d->err, ERR_PROTOCOL, "field '%s' of Thrift %s is of type %u, not %u", f->name,
                st->name, wire, f->type->wire);
        return NULL;
    }
    return skip_value(d, p, wire);
}

/* ---- containers ---- */

/* The array for n elements that take at least `least` bytes each on the wire. */
static const uint8_t *begin_container(thrift_decoder *d, const uint8_t *p, const thrift_type *t,
                                      thrift_any_list *ret)
{
    uint32_t n = get_be32(p);
    size_t least = (t->key ? t->key->least : 0u) + t->elem->least;
    p += 4;
    if (n > decode_left(d, p) / least) {
        err_set(d->err, ERR_PROTOCOL, "Thrift container of %d elements, but %zu bytes remain",
                (int32_t)n, decode_left(d, p));
        return NULL;
    }
    ret->n = n;
    ret->v = decode_take(d, n * (size_t)t->stride);
    return ret->v ? p : NULL;
}

/* Of an empty one the types do not matter. */
static bool elements_are(thrift_decoder *d, uint8_t wire, const thrift_type *t, uint32_t n)
{
    if (n && wire != t->wire)
        err_set(d->err, ERR_PROTOCOL, "Thrift container with elements of type %u, not %u", wire,
                t->wire);
    return !n || wire == t->wire;
}

const uint8_t *decode_list(thrift_decoder *d, const uint8_t *p, const thrift_type *t,
                           thrift_any_list *ret)
{
    if (decode_left(d, p) < 5)
        return decode_cut_off(d, "a container");
    return elements_are(d, p[0], t->elem, get_be32(p + 1)) ? begin_container(d, p + 1, t, ret)
                                                           : NULL;
}

const uint8_t *decode_map(thrift_decoder *d, const uint8_t *p, const thrift_type *t,
                          thrift_any_list *ret)
{
    if (decode_left(d, p) < 6)
        return decode_cut_off(d, "a container");
    uint32_t n = get_be32(p + 2);
    return elements_are(d, p[0], t->key, n) && elements_are(d, p[1], t->elem, n)
               ? begin_container(d, p + 2, t, ret)
               : NULL;
}

/* ---- the whole ---- */

int thrift_read_struct(bytes in, arena *a, const thrift_struct *st, void **ret, err_info *e)
{
    thrift_decoder d = {in.p + in.n, a, BUDGET_BASE + in.n * BUDGET_PER_BYTE, e};
    void *to = decode_take(&d, st->size);
    const uint8_t *end = to ? st->read(&d, in.p, to) : NULL;
    if (!end)
        return d.no_memory ? ERR_OVERLOADED : ERR_PROTOCOL;
    if (end != d.end)
        return err_set(e, ERR_PROTOCOL, "%zu bytes after the end of Thrift %s",
                       decode_left(&d, end), st->name);
    *ret = to;
    return 0;
}
