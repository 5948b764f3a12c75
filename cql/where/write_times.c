/* writetime, maxwritetime and ttl of a column or of a part of it. */
#include "cql/where/row_values.h"

#include "cql/terms/numbers.h"
#include "model/row/spelling.h"

/* The live cells that a selector covers, in their order. */
typedef struct covered {
    const cell **at;
    unsigned n;
    const cell *end; /* of all cells of the column */
} covered;

static int co_fn cover_column(const column *col, exec *x, covered *ret)
{
    unsigned n;
    const cell *cells = row_values_cells(x->row, col, &n);
    *ret = (covered){arena_array(x->row->a, const cell *, n + 1), 0, n ? cells + n : NULL};
    for (unsigned i = 0; i < n; i++)
        if (cell_is_live(&cells[i], x->row->now_s))
            ret->at[ret->n++] = &cells[i];
    return pace_check(&x->pace, &x->rq, n * sizeof *ret->at);
}

static unsigned field_of(const cell *c)
{
    reader r = reader_of(c->path);
    return rd_be16(&r);
}

static void keep_field(covered *c, unsigned field)
{
    unsigned kept = 0;
    for (unsigned i = 0; i < c->n; i++)
        if (field_of(c->at[i]) == field)
            c->at[kept++] = c->at[i];
    c->n = kept;
}

/* Of an element or a slice. */
static int co_fn keep_keys(const term *t, exec *x, covered *c)
{
    const type *of = t->items[0]->type;
    const term *last = t->items[t->n_items - 1];
    bytes from = BYTES_NULL, to = BYTES_NULL;
    unsigned kept = 0;
    int r = t->items[1] ? term_key_value(t->items[1], x, &from) : 0;
    if (r == 0 && last)
        r = term_key_value(last, x, &to);
    for (unsigned i = 0; i < c->n && r == 0; i++) {
        bytes key = element_key(of, c->at[i], c->end, x->row->a);
        if (to.p && type_compare(of->args[0], key, to) > 0)
            break;
        if (!from.p || type_compare(of->args[0], key, from) >= 0)
            c->at[kept++] = c->at[i];
        r = pace_check(&x->pace, &x->rq, key.n);
    }
    c->n = kept;
    return r;
}

/* A part of a frozen value has the cell of the whole, if it exists. */
static int co_fn keep_if_present(const term *t, exec *x, covered *c)
{
    bytes part;
    int r = term_value(t, x, &part);
    if (r == 0 && (!part.p || (t->kind == TERM_SLICE && bytes_eq(part, BYTES_LIT("\0\0\0\0")))))
        c->n = 0;
    return r;
}

static int co_fn cover(const term *t, exec *x, covered *ret)
{
    if (t->kind == TERM_COLUMN)
        return cover_column(t->column, x, ret);
    int r = cover(t->items[0], x, ret);
    if (r < 0)
        return r;
    if (!selected_is_multicell(t->items[0]))
        return keep_if_present(t, x, ret);
    if (t->kind != TERM_FIELD)
        return keep_keys(t, x, ret);
    keep_field(ret, t->field);
    return 0;
}

static bytes time_of(const term *t, const row_values *v, const cell *c)
{
    reader path = reader_of(c->path);
    if (t->kind == TERM_ELEMENT_IDS)
        return type_key_decode(type_native(TYPE_TIMEUUID), &path, false, v->a);
    if (t->kind != TERM_TTL && t->kind != TERM_ROW_TTL)
        return number_of_integer(v->a, c->timestamp, TYPE_BIGINT);
    if (!(c->flags & CELL_EXPIRING))
        return BYTES_NULL;
    int64_t left_s = (int64_t)c->local_s - v->now_s;
    return number_of_integer(v->a, left_s < INT32_MAX ? left_s : INT32_MAX, TYPE_INT);
}

/* One item for each element of a collection, and for each field of a user type, written or not. */
static bytes co_fn list_of_times(const term *t, exec *x, const covered *c)
{
    const type *of = t->items[0]->type;
    unsigned n = of->kind == TYPE_UDT ? of->n_args : c->n;
    bytes *items = arena_array(x->row->a, bytes, n);
    for (unsigned i = 0; i < c->n; i++) {
        unsigned place = of->kind == TYPE_UDT ? field_of(c->at[i]) : i;
        if (place < n)
            items[place] = time_of(t, x->row, c->at[i]);
        pace_yield(&x->pace, 0);
    }
    return elements_build(x->row->a, t->type, items, n);
}

static const cell *newest(const covered *c)
{
    const cell *found = c->at[0];
    for (unsigned i = 1; i < c->n; i++)
        if (c->at[i]->timestamp > found->timestamp)
            found = c->at[i];
    return found;
}

static bytes time_of_marker(const term *t, const row_values *v)
{
    liveness l = v->row ? v->row->live : LIVENESS_NONE;
    cell as_cell = {
        .flags = l.ttl_s ? CELL_EXPIRING : 0, .local_s = l.expiry_s, .timestamp = l.timestamp};
    return liveness_is_live(l, v->now_s) ? time_of(t, v, &as_cell) : BYTES_NULL;
}

int co_fn write_times_eval(const term *t, exec *x, bytes *ret)
{
    if (t->kind == TERM_ROW_WRITETIME || t->kind == TERM_ROW_TTL) {
        *ret = time_of_marker(t, x->row);
        return 0;
    }
    covered c;
    int r = cover(t->items[0], x, &c);
    *ret = BYTES_NULL;
    if (r == 0 && c.n)
        *ret =
            t->type->kind == TYPE_LIST ? list_of_times(t, x, &c) : time_of(t, x->row, newest(&c));
    return r;
}
