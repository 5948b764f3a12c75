/* view_conditions.c: which rows a materialized view has, as an extension of its definition
 * (docs/internals/formats.md, "schema").
 *
 *   for each: column: vint length, bytes | vint n ranges | ranges: flags, from and to as they say
 */
#include "model/schema/schema.h"

enum { HAS_FROM = 1, HAS_TO = 2, AFTER = 4, BEFORE = 8 };

static void put_range(buf *b, const view_range *r)
{
    buf_u8(b, (uint8_t)((r->from.p ? HAS_FROM : 0) | (r->to.p ? HAS_TO : 0) |
                        (r->after ? AFTER : 0) | (r->before ? BEFORE : 0)));
    if (r->from.p)
        buf_vbytes(b, r->from);
    if (r->to.p)
        buf_vbytes(b, r->to);
}

const char *view_conditions_text(const view_def *v, arena *a)
{
    buf b = {0};
    for (unsigned i = 0; i < v->n_conditions; i++) {
        const view_condition *c = &v->conditions[i];
        buf_vbytes(&b, c->column);
        buf_vint(&b, c->n);
        for (unsigned k = 0; k < c->n; k++)
            put_range(&b, &c->ranges[k]);
    }
    const char *text = type_to_text(a, type_native(TYPE_BLOB), buf_view(&b), false);
    buf_done(&b);
    return text;
}

static view_range take_range(reader *r)
{
    uint8_t flags = rd_u8(r);
    view_range x = {BYTES_NULL, BYTES_NULL, flags & AFTER, flags & BEFORE};
    if (flags & HAS_FROM)
        x.from = rd_vbytes(r);
    if (flags & HAS_TO)
        x.to = rd_vbytes(r);
    return x;
}

int view_conditions_parse(const char *text, arena *a, view_def *ret)
{
    bytes all;
    if (type_from_text(a, type_native(TYPE_BLOB), bytes_str(text), &all, NULL) < 0)
        return ERR_CORRUPT;
    reader r = reader_of(all);
    view_condition *conditions = NULL;
    while (rd_left(&r) && !r.bad) {
        conditions = arena_grow(a, conditions, ret->n_conditions, sizeof *conditions);
        ret->conditions = conditions;
        view_condition *c = &conditions[ret->n_conditions++];
        *c = (view_condition){rd_vbytes(&r)};
        uint64_t n = rd_vint(&r);
        if (r.bad || n > rd_left(&r))
            return ERR_CORRUPT;
        view_range *ranges = arena_array(a, view_range, n + 1);
        for (c->n = 0; c->n < n; c->n++)
            ranges[c->n] = take_range(&r);
        c->ranges = ranges;
    }
    return r.bad ? ERR_CORRUPT : 0;
}
