/* encode.c: the one writer: C structs to the wire, driven by table.h. */
#include "base/buf.h"
#include "base/must.h"
#include "proto/thrift/table.h"
#include "proto/thrift/thrift.h"

static void write_value(thrift_sink *to, const thrift_type *t, const void *from);

enum { STRING_PIECE = 32 << 10 };

/* False: the sink takes nothing more. */
static inline bool has_room(thrift_sink *to)
{
    if (__builtin_expect(to->out->n <= to->full_at, 1))
        return true;
    if (to->result == 0)
        to->result = to->drain(to);
    if (to->result < 0)
        to->full_at = 0;
    return to->result == 0;
}

static void write_long_bytes(thrift_sink *to, bytes s)
{
    must(s.n <= INT32_MAX);
    buf_be32(to->out, (uint32_t)s.n);
    for (size_t at = 0; at < s.n && has_room(to); at += STRING_PIECE)
        buf_put(to->out, s.p + at, s.n - at < STRING_PIECE ? s.n - at : STRING_PIECE);
}

static void write_bytes(thrift_sink *to, bytes s)
{
    buf *out = to->out;
    if (__builtin_expect(s.n > STRING_PIECE, 0)) {
        write_long_bytes(to, s);
        return;
    }
    uint8_t *p = buf_reserve(out, 4 + s.n);
    put_be32(p, (uint32_t)s.n);
    if (s.n)
        memcpy(p + 4, s.p, s.n);
    out->n += 4 + s.n;
}

static void write_list(thrift_sink *to, const thrift_type *t, const void *from)
{
    buf *out = to->out;
    thrift_any_list l;
    memcpy(&l, from, sizeof l);
    must(l.n <= INT32_MAX);
    buf_u8(out, t->elem->wire);
    buf_be32(out, (uint32_t)l.n);
    const char *v = l.v;
    for (size_t i = 0; i < l.n && has_room(to); i++, v += t->stride)
        write_value(to, t->elem, v);
}

static void write_map(thrift_sink *to, const thrift_type *t, const void *from)
{
    buf *out = to->out;
    thrift_any_list l;
    memcpy(&l, from, sizeof l);
    must(l.n <= INT32_MAX);
    buf_u8(out, t->key->wire);
    buf_u8(out, t->elem->wire);
    buf_be32(out, (uint32_t)l.n);
    const char *v = l.v;
    for (size_t i = 0; i < l.n && has_room(to); i++, v += t->stride) {
        write_value(to, t->key, v);
        write_value(to, t->elem, v + t->value_at);
    }
}

static void write_value(thrift_sink *to, const thrift_type *t, const void *from)
{
    buf *out = to->out;
    switch (t->wire) {
    case WIRE_BOOL:
        buf_u8(out, *(const bool *)from);
        break;
    case WIRE_I32:
        buf_be32(out, *(const uint32_t *)from);
        break;
    case WIRE_I64:
    case WIRE_DOUBLE: {
        uint64_t v;
        memcpy(&v, from, sizeof v);
        buf_be64(out, v);
        break;
    }
    case WIRE_BYTES:
        write_bytes(to, *(const bytes *)from);
        break;
    case WIRE_STRUCT:
        thrift_write_struct_to(to, t->st, from);
        break;
    case WIRE_LIST:
        write_list(to, t, from);
        break;
    case WIRE_MAP:
        write_map(to, t, from);
        break;
    default:
        must(!"a type of the tables");
    }
}

void thrift_write_struct_to(thrift_sink *to, const thrift_struct *st, const void *from)
{
    buf *out = to->out;
    for (unsigned i = 0; i < st->n_fields; i++) {
        const thrift_field *f = &st->fields[i];
        const void *value = thrift_field_value(f, from);
        if (!value)
            continue;
        uint8_t *p = buf_reserve(out, 3);
        p[0] = f->type->wire;
        put_be16(p + 1, (uint16_t)f->id);
        out->n += 3;
        write_value(to, f->type, value);
    }
    buf_u8(out, WIRE_STOP);
}

void thrift_write_struct(buf *out, const thrift_struct *st, const void *from)
{
    /* Does not suspend: the sink has no callback. */
    thrift_write_struct_to(&(thrift_sink){out, SIZE_MAX}, st, from);
}
