/* What SELECT makes of a row: values of columns and their parts. */
#include "cql/terms/column_masks.h"
#include "cql/terms/user_functions.h"
#include "cql/where/row_values.h"

/* A column's value and its parts stay where they are as long as the row does. */
static bool is_stored(const term *t)
{
    return t->kind == TERM_COLUMN ||
           ((t->kind == TERM_FIELD || t->kind == TERM_ELEMENT) && is_stored(t->items[0]));
}

static element_index *co_fn elements_of(const term *of, exec *x, bytes value)
{
    return is_stored(of) && !x->masks ? row_values_elements(x->row, of->type, value)
                                      : element_index_new(of->type, value, x->rq.arena);
}

static bytes co_fn field_of(const term *t, exec *x, bytes value)
{
    if (!value.p || bytes_is_unset(value))
        return value;
    return element_index_at(elements_of(t->items[0], x, value), t->field);
}

/* The element of that key is what stands behind it; of a set it is the key. */
static int co_fn element_of(const term *t, exec *x, bytes value, bytes *ret)
{
    bytes key;
    int r = term_key_value(t->items[1], x, &key);
    *ret = r < 0 ? BYTES_NULL : element_index_get(elements_of(t->items[0], x, value), key);
    return r < 0 ? r : pace_check(&x->pace, &x->rq, value.n);
}

/* *ret stays null if the bound is absent or unset: the slice is open there. */
static int co_fn slice_bound(const term *t, exec *x, bytes *ret)
{
    bool unset = t && t->kind == TERM_MARKER && t->marker < x->n_values &&
                 bytes_is_unset(x->values[t->marker]);
    return t && !unset ? term_key_value(t, x, ret) : 0;
}

/* The elements whose keys lie between two terms, both of them included. Of cells none are left
 * where none is found; what is frozen is one value, if an empty one. */
static int co_fn slice_of(const term *t, exec *x, bytes value, bytes *ret)
{
    const type *of = t->type;
    arena *a = x->row->a;
    elements it;
    bytes from = BYTES_NULL, to = BYTES_NULL, k;
    int r = slice_bound(t->items[1], x, &from);
    if (r == 0)
        r = slice_bound(t->items[2], x, &to);
    *ret = BYTES_NULL;
    if (r < 0 || !value.p || elements_open(of, value, &it, NULL) < 0)
        return r;
    bytes *kept = arena_array(a, bytes, (size_t)it.left + 2);
    unsigned n = 0;
    while (elements_next(&it, &k)) {
        bool in = (!from.p || type_compare(of->args[0], k, from) >= 0) &&
                  (!to.p || type_compare(of->args[0], k, to) <= 0);
        kept[n] = k;
        if (of->kind == TYPE_MAP && !elements_next(&it, &kept[n + 1]))
            break;
        n += in ? of->n_args : 0;
        pace_yield(&x->pace, k.n);
    }
    if (n || !type_is_multicell(of))
        *ret = elements_build(a, of, kept, n);
    return pace_check(&x->pace, &x->rq, value.n);
}

int co_fn selected_eval(const term *t, exec *x, bytes *ret)
{
    const row_values *v = x->row;
    bytes part;
    int r;
    switch (t->kind) {
    case TERM_COLUMN:
        *ret = row_values_value(v, t->column);
        return x->masks ? masks_apply(x, t->column, ret) : 0;
    case TERM_WRITETIME:
    case TERM_MAXWRITETIME:
    case TERM_TTL:
    case TERM_ELEMENT_IDS:
    case TERM_ROW_WRITETIME:
    case TERM_ROW_TTL:
        return write_times_eval(t, x, ret);
    case TERM_AGGREGATE:
        if (t->aggregate == AGG_USER)
            return finish_user_aggregate(t, x, &x->states[t->slot], ret);
        *ret = aggregate_result(t, &x->states[t->slot], v->a);
        return 0;
    default:
        break;
    }
    r = term_value(t->items[0], x, &part);
    if (r < 0)
        return r;
    if (t->kind == TERM_ELEMENT)
        return element_of(t, x, part, ret);
    if (t->kind == TERM_SLICE)
        return slice_of(t, x, part, ret);
    must(t->kind == TERM_FIELD);
    *ret = field_of(t, x, part);
    return 0;
}
