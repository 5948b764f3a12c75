/* printer.c: see printer.h. */
#include "tools/cdc/printer.h"

#include "model/type/bigint.h"
#include "model/type/calendar.h"
#include "model/type/json_write.h"

void print_value(const row_printer *p, const type *t, bytes value)
{
    json_writer_put(&(json_writer){p->out, p->arena, .names_non_finite = true}, t, value);
}

static bool has_member(const page_row *r, unsigned i, part which)
{
    const layout_column *c = &r->layout->columns[i];
    bool value = r->values[i].p, deleted = which >= PART_KNOWN && r->values[c->deleted].p;
    switch (which) {
    case PART_KEY:
        return value;
    case PART_STATICS:
        return c->is_static;
    case PART_REGULARS:
        return !c->is_static;
    case PART_KNOWN:
        return value || deleted;
    case PART_SET:
        return deleted || (value && !c->has_elements);
    case PART_ADDED:
        return value && c->has_elements && !deleted;
    case PART_REMOVED:
        return c->has_elements && r->values[c->deleted_elements].p;
    case PART_IDS:
        return value && deleted && c->is_list;
    default:
        return true;
    }
}

/* The log stores a list as a map from element ids to values. Prints the ids (0) or the values (1).
 */
static void put_list(const row_printer *p, const type *map, bytes value, unsigned half)
{
    elements it;
    bytes pair[2];
    elements_open(map, value, &it, NULL);
    buf_u8(p->out, '[');
    for (unsigned i = 0; elements_next(&it, &pair[0]) && elements_next(&it, &pair[1]); i++) {
        buf_str(p->out, i ? ", " : "");
        print_value(p, map->args[half], pair[half]);
    }
    buf_u8(p->out, ']');
}

/* Prints the removed elements: field names for a user type, and keys for a collection. */
static void put_removed(const row_printer *p, const type *t, unsigned index)
{
    const type *set = p->row.specs[index].type;
    elements it;
    bytes item;
    if (t->kind != TYPE_UDT || set->kind != TYPE_SET) {
        print_value(p, set, p->row.values[index]);
        return;
    }
    elements_open(set, p->row.values[index], &it, NULL);
    buf_u8(p->out, '[');
    for (unsigned i = 0; elements_next(&it, &item); i++) {
        buf_str(p->out, i ? ", " : "");
        if (item.n == 2 && get_be16(item.p) < t->n_args)
            json_write_name(p->out, t->fields[get_be16(item.p)]);
        else
            print_value(p, set->args[0], item);
    }
    buf_u8(p->out, ']');
}

/* 1.0, 1 and 0.1E+1 are one clustering key, so all get the form without needless zeros. */
static bytes plain_decimal(bytes value, arena *a)
{
    enum { ZEROS_MAX = 100 }; /* a number that would end in more has an exponent */
    decimal d;
    decimal_init(&d, value);
    const bytes digits = bigint_from_digits(a, d.digits.d, d.digits.n, d.digits.negative);
    const int64_t scale = d.digits.n ? (int64_t)d.digits.n - d.exponent : 0;
    digits_done(&d.digits);
    if (scale < 0 && scale >= -ZEROS_MAX)
        return decimal_of(a, 0, bigint_shift10(a, digits, (uint32_t)-scale));
    return scale < INT32_MIN ? value : decimal_of(a, (int32_t)scale, digits);
}

static void put_member(const row_printer *p, unsigned i, part which)
{
    const layout_column *c = &p->row.layout->columns[i];
    const type *t = p->row.specs[i].type;
    buf_bytes(p->out, c->label);
    if (which == PART_REMOVED)
        put_removed(p, t, c->deleted_elements);
    else if (c->is_list && t->kind == TYPE_MAP && which != PART_ADDED && p->row.values[i].p)
        put_list(p, t, p->row.values[i], which != PART_IDS);
    else if (which == PART_KEY && t->kind == TYPE_DECIMAL && i >= p->row.layout->n_partition &&
             p->row.values[i].n && !p->row.layout->keeps_decimals)
        print_value(p, t, plain_decimal(p->row.values[i], p->arena));
    else
        print_value(p, t, p->row.values[i]);
}

unsigned print_object(const row_printer *p, unsigned from, unsigned to, part which)
{
    unsigned n = 0;
    buf_u8(p->out, '{');
    for (unsigned i = from; i < to; i++)
        if (has_member(&p->row, i, which)) {
            buf_str(p->out, n++ ? ", " : "");
            put_member(p, i, which);
        }
    buf_u8(p->out, '}');
    return n;
}

void print_part(const row_printer *p, const char *label, part which)
{
    size_t before = p->out->n;
    buf_str(p->out, label);
    if (!print_object(p, p->row.layout->n_key, p->row.layout->n, which))
        p->out->n = before;
}

void print_start(buf *out, const char *operation, int64_t time_ms)
{
    buf_str(out, "{\"operation\": \"");
    buf_str(out, operation);
    buf_str(out, "\", \"time\": \"");
    timestamp_print_iso(out, time_ms, 'T');
    buf_u8(out, '"');
}
