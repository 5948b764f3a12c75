/* schema_names.c: what CQL calls columns whose names Thrift's clients chose. */

#include "base/hex.h"
#include "model/schema/schema_internal.h"
#include "model/type/foreign.h"

const char *column_text(arena *a, bytes name)
{
    bool is_text = type_validate(type_native(TYPE_TEXT), name, NULL) == 0;
    for (size_t i = 0; i < name.n; i++)
        is_text &= name.p[i] >= ' ';
    return is_text ? arena_str(a, name) : hex_text(a, "0x", name);
}

const type *draft_comparator(const table_draft *d, arena *a)
{
    const type *t = d->names;
    for (unsigned i = 0; i < d->n_columns && !t; i++)
        if (!(d->flags & (TABLE_COMPOUND | TABLE_DENSE | TABLE_SUPER)) &&
            d->columns[i].kind == COLUMN_CLUSTERING)
            t = d->columns[i].type;
    if (t && foreign_is_composite(t))
        type_parse_class(a, bytes_str(t->name), &t, NULL, NULL); /* "a:b" */
    return t;
}

/* The parts of a composite as "a:b"; a ':' in one has a '\' before it. */
static const char *composite_text(arena *a, const type *t, bytes name)
{
    buf b = {0};
    reader r = reader_of(name);
    for (unsigned i = 0; i < t->n_args && rd_left(&r); i++) {
        bytes part = rd_take(&r, rd_be16(&r));
        rd_u8(&r);
        buf_str(&b, i ? ":" : "");
        for (const char *at = column_declared_text(a, t->args[i], part); *at; at++) {
            buf_str(&b, *at == ':' ? "\\" : "");
            buf_u8(&b, (uint8_t)*at);
        }
    }
    const char *text = r.bad ? column_text(a, name) : arena_str(a, buf_view(&b));
    buf_done(&b);
    return text;
}

const char *column_declared_text(arena *a, const type *comparator, bytes name)
{
    const char *text = column_text(a, name);
    bool is_text = bytes_eq_str(name, text);
    switch (comparator->kind) {
    case TYPE_TEXT:
    case TYPE_ASCII:
        return text;
    case TYPE_BLOB:
        return is_text ? text : type_to_text(a, comparator, name, false) + 2; /* 0x */
    case TYPE_COMPOSITE:
        return composite_text(a, comparator, name);
    default:
        return type_to_text(a, comparator, name, false);
    }
}
