/* Values as Java has them, from and to CQL's. */
#include <math.h>

#include "base/unicode.h"
#include "cql/script/items.h"
#include "cql/terms/decimals.h"
#include "cql/terms/numbers.h"
#include "cql/terms/types.h"

value value_text(bytes text)
{
    return (value){.kind = V_TEXT, .text = text};
}

value value_int(int64_t i)
{
    return (value){.kind = V_INT, .i = i};
}

value value_bool(bool b)
{
    return (value){.kind = V_BOOLEAN, .i = b};
}

value value_new(machine *m, value_kind kind)
{
    return (value){.kind = kind, .items = arena_new(m->arena, items)};
}

size_t value_work(const value *v)
{
    enum { SCALE_MAX = 100000 }; /* decimals.c makes no more digits of an exponent */
    if (v->kind != V_RAW || !number_is_big(v->type->kind))
        return v->kind == V_TEXT || v->kind == V_RAW ? v->text.n / 16 : 0;
    int64_t scale = v->type->kind == TYPE_DECIMAL ? llabs(decimal_scale(v->text)) : 0;
    return 8 * (v->text.n + (size_t)(scale < SCALE_MAX ? scale : SCALE_MAX));
}

/* ---- from CQL ---- */

static const type *element_type(const type *t, unsigned i)
{
    return t->kind == TYPE_MAP                            ? t->args[i & 1]
           : t->kind == TYPE_TUPLE || t->kind == TYPE_UDT ? t->args[i]
                                                          : t->args[0];
}

static value collection_of(machine *m, const type *t, value_kind kind, bytes v)
{
    elements it;
    bytes element;
    value all = value_new(m, kind);
    all.type = t;
    if (elements_open(t, v, &it, NULL) < 0 || !items_expect(m, all.items, (size_t)it.left))
        return all;
    while (elements_next(&it, &element) && machine_spend(m, STEP))
        items_add(m, all.items, value_of_cql(m, element_type(t, all.items->n), element));
    /* A user type may have got fields since. */
    while (kind == V_TUPLE && all.items->n < t->n_args)
        items_add(m, all.items, (value){.kind = V_NULL});
    return all;
}

value value_of_cql(machine *m, const type *t, bytes v)
{
    static const value_kind kinds[] = {
        [TYPE_BOOLEAN] = V_BOOLEAN, [TYPE_TINYINT] = V_BYTE, [TYPE_SMALLINT] = V_SHORT,
        [TYPE_INT] = V_INT,         [TYPE_BIGINT] = V_LONG,  [TYPE_COUNTER] = V_LONG,
        [TYPE_TIME] = V_LONG,       [TYPE_FLOAT] = V_FLOAT,  [TYPE_DOUBLE] = V_DOUBLE,
        [TYPE_ASCII] = V_TEXT,      [TYPE_TEXT] = V_TEXT,    [TYPE_LIST] = V_LIST,
        [TYPE_SET] = V_SET,         [TYPE_MAP] = V_MAP,      [TYPE_TUPLE] = V_TUPLE,
        [TYPE_UDT] = V_TUPLE,
    };
    value_kind kind = t->kind < ARRAY_LEN(kinds) ? kinds[t->kind] : V_NULL;
    if (!v.p || (!v.n && kind != V_TEXT && kind != V_NULL))
        return (value){.kind = V_NULL};
    if (kind == V_NULL)
        return (value){.kind = V_RAW, .text = v, .type = t};
    if (kind == V_TEXT)
        return value_text(v);
    if (kind >= V_LIST)
        return collection_of(m, t, kind, v);
    if (kind == V_FLOAT || kind == V_DOUBLE)
        return (value){.kind = kind, .d = number_real(v)};
    return (value){.kind = kind, .i = kind == V_BOOLEAN ? *v.p != 0 : number_integer(v)};
}

/* ---- to CQL ---- */

static int cannot_be(machine *m, const type *t, const value *v)
{
    static const char *const names[] = {"null",
                                        "java.lang.Boolean",
                                        "java.lang.Byte",
                                        "java.lang.Short",
                                        "char",
                                        "java.lang.Integer",
                                        "java.lang.Long",
                                        "java.lang.Float",
                                        "double",
                                        "java.lang.String",
                                        "a value",
                                        "java.util.List",
                                        "a Set",
                                        "java.util.Map",
                                        "a tuple",
                                        "java.lang.StringBuilder",
                                        "a SimpleDateFormat",
                                        "udfContext"};
    return machine_throw(
        m, "java.lang.ClassCastException",
        arena_printf(m->arena, "%s is no %s", names[v->kind], type_cql_name(m->arena, t)));
}

static int collection_to(machine *m, const type *t, const value *v, bytes *ret)
{
    const items *all = items_in_order(m, v);
    bool fields = t->kind == TYPE_TUPLE || t->kind == TYPE_UDT;
    size_t size = 0;
    if (fields && all->n != t->n_args)
        return cannot_be(m, t, v);
    if (!machine_reserve(m, all->n * sizeof(bytes)))
        return machine_step(m);
    bytes *parts = arena_array(m->arena, bytes, (size_t)all->n + 1);
    for (unsigned i = 0; i < all->n; i++) {
        int r = machine_spend(m, 1 + value_work(&all->at[i])) ? 0 : machine_step(m);
        if (r == 0)
            r = value_to_cql(m, element_type(t, i), &all->at[i], &parts[i]);
        if (r < 0)
            return r;
        if (!parts[i].p && !fields)
            return machine_null(m);
        size += 4 + parts[i].n;
    }
    if (!machine_reserve(m, size))
        return machine_step(m);
    int64_t before_ns = machine_clock_ns(m);
    *ret = term_collection(m->arena, t, parts, all->n);
    m->since_ns += machine_clock_ns(m) - before_ns; /* sorting yields */
    return 0;
}

static int integer_to(machine *m, const type *t, const value *v, bytes *ret)
{
    *ret = number_of_integer(m->arena, v->i, t->kind == TYPE_TIME ? TYPE_BIGINT : t->kind);
    return number_integer(*ret) == v->i || t->kind == TYPE_VARINT
               ? 0
               : machine_throw(m, "java.lang.ArithmeticException",
                               arena_printf(m->arena, "%lld does not fit %s", (long long)v->i,
                                            type_cql_name(m->arena, t)));
}

int value_to_cql(machine *m, const type *t, const value *v, bytes *ret)
{
    static const value_kind collections[] = {[TYPE_LIST] = V_LIST,
                                             [TYPE_SET] = V_SET,
                                             [TYPE_MAP] = V_MAP,
                                             [TYPE_TUPLE] = V_TUPLE,
                                             [TYPE_UDT] = V_TUPLE};
    bool integer = v->kind >= V_BYTE && v->kind <= V_LONG;
    *ret = BYTES_NULL;
    if (v->kind == V_NULL)
        return 0;
    if (v->kind == V_TEXT && (t->kind == TYPE_TEXT || t->kind == TYPE_ASCII)) {
        *ret = v->text;
        return type_validate(t, v->text, m->err);
    }
    if (v->kind == V_BOOLEAN && t->kind == TYPE_BOOLEAN) {
        *ret = v->i ? BYTES_LIT("\1") : BYTES_LIT("\0");
        return 0;
    }
    if (value_is_number(v) && number_is_real(t->kind)) {
        *ret = number_of_real(m->arena, value_real(v), t->kind);
        return 0;
    }
    if (integer && (t->kind == TYPE_TIME || (number_is(t->kind) && t->kind != TYPE_DECIMAL)))
        return integer_to(m, t, v, ret);
    if (v->kind == V_RAW && (v->type->kind == t->kind || type_is_value_compatible(v->type, t))) {
        *ret = v->text;
        return type_validate_input(t, v->text, m->err);
    }
    if (t->kind < ARRAY_LEN(collections) && collections[t->kind] == v->kind)
        return collection_to(m, t, v, ret);
    return cannot_be(m, t, v);
}

/* ---- casts ---- */

/* Of a double: as Java does, to the nearest that there is. */
static int64_t narrow_real(double d, value_kind to)
{
    double least = to == V_LONG ? -0x1p63 : -0x1p31;
    if (isnan(d))
        return 0;
    if (d <= least)
        return to == V_LONG ? INT64_MIN : INT32_MIN;
    if (d >= -least)
        return to == V_LONG ? INT64_MAX : INT32_MAX;
    return (int64_t)d;
}

int value_convert(machine *m, value_kind to, value *v)
{
    if (to == V_NULL || v->kind == to || v->kind == V_NULL)
        return 0;
    if (to == V_BOOLEAN || !value_is_number(v))
        return machine_throw(m, "java.lang.ClassCastException", "not of the type asked for");
    if (to == V_FLOAT || to == V_DOUBLE) {
        double d = value_real(v);
        *v = (value){.kind = to, .d = to == V_FLOAT ? (float)d : d};
        return 0;
    }
    int64_t i = value_is_real(v) ? narrow_real(v->d, to) : v->i;
    *v = (value){.kind = to,
                 .i = to == V_BYTE    ? (int8_t)i
                      : to == V_SHORT ? (int16_t)i
                      : to == V_CHAR  ? (uint16_t)i
                      : to == V_INT   ? (int32_t)i
                                      : i};
    return 0;
}

/* ---- text ---- */

bytes text_end(machine *m, buf *b)
{
    bytes text = b->n && machine_reserve(m, b->n) ? arena_copy(m->arena, buf_view(b)) : BYTES_EMPTY;
    buf_done(b);
    account_resize(m->x->rq.account, &m->buffered, 0);
    return text;
}

bytes text_join(machine *m, bytes text, bytes more)
{
    return machine_reserve(m, text.n + more.n) ? arena_join(m->arena, text, more) : BYTES_EMPTY;
}

bool value_put(machine *m, buf *to, bytes text)
{
    if (to->n + text.n > to->cap && !machine_reserve(m, to->n + text.n))
        return false;
    buf_bytes(to, text);
    if (to->cap > m->buffered)
        account_resize(m->x->rq.account, &m->buffered, to->cap);
    return machine_spend(m, 1 + text.n / 256);
}

static void print(machine *m, const value *v, buf *out);

static void print_items(machine *m, const value *v, buf *out)
{
    bool map = v->kind == V_MAP;
    if (!machine_enter(m))
        return;
    const items *all = items_in_order(m, v);
    buf_str(out, map ? "{" : v->kind == V_TUPLE ? "(" : "[");
    for (unsigned i = 0; i < all->n && machine_spend(m, STEP); i++) {
        value_put(m, out,
                  bytes_str(!i                   ? ""
                            : map && i & 1       ? "="
                            : v->kind == V_TUPLE ? ","
                                                 : ", "));
        print(m, &all->at[i], out);
    }
    buf_str(out, map ? "}" : v->kind == V_TUPLE ? ")" : "]");
    m->nested--;
}

static void print_real(machine *m, const value *v, buf *out)
{
    type_kind k = v->kind == V_FLOAT ? TYPE_FLOAT : TYPE_DOUBLE;
    machine_spend(m, 32 * (size_t)STEP);
    buf_str(out, type_to_text(m->arena, type_native(k), number_of_real(m->arena, v->d, k), false));
}

static void print(machine *m, const value *v, buf *out)
{
    switch (v->kind) {
    case V_NULL:
        buf_str(out, "null");
        return;
    case V_BOOLEAN:
        buf_str(out, v->i ? "true" : "false");
        return;
    case V_CHAR:
        unicode_put(out, (uint32_t)v->i);
        return;
    case V_FLOAT:
    case V_DOUBLE:
        print_real(m, v, out);
        return;
    case V_TEXT:
        value_put(m, out, v->text);
        return;
    case V_BUILDER:
    case V_FORMAT:
        value_put(m, out, v->items->at[0].text);
        return;
    case V_RAW:
        if (machine_spend(m, value_work(v)) && machine_reserve(m, 2 * v->text.n))
            value_put(m, out, bytes_str(type_to_text(m->arena, v->type, v->text, false)));
        return;
    case V_CONTEXT:
        buf_str(out, "udfContext");
        return;
    case V_LIST:
    case V_SET:
    case V_MAP:
    case V_TUPLE:
        print_items(m, v, out);
        return;
    default:
        buf_printf(out, "%lld", (long long)v->i);
    }
}

bytes value_print(machine *m, const value *v)
{
    buf b = {0};
    if (v->kind == V_TEXT)
        return v->text;
    print(m, v, &b);
    return text_end(m, &b);
}

const char *value_excerpt(machine *m, const value *v)
{
    bytes text = value_print(m, v);
    return arena_str(m->arena,
                     bytes_of(text.p, text.n < sizeof m->err->text ? text.n : sizeof m->err->text));
}

/* ---- comparing ---- */

static bool equal_items(machine *m, const value *x, const value *y)
{
    if (items_count(x) != items_count(y) || !machine_enter(m))
        return false;
    const items *a = items_in_order(m, x), *b = items_in_order(m, y);
    bool equal = true;
    for (unsigned i = 0; i < a->n && equal; i++)
        equal = value_equal(m, &a->at[i], &b->at[i]);
    m->nested--;
    return equal;
}

bool value_equal(machine *m, const value *a, const value *b)
{
    if (!machine_spend(m, 1))
        return false;
    if (value_is_number(a) && value_is_number(b))
        return value_is_real(a) || value_is_real(b) ? value_real(a) == value_real(b) : a->i == b->i;
    if (a->kind != b->kind)
        return false;
    switch (a->kind) {
    case V_NULL:
    case V_CONTEXT:
        return true;
    case V_BOOLEAN:
        return a->i == b->i;
    case V_TEXT:
    case V_RAW:
        machine_spend(m, a->text.n / 256);
        return bytes_eq(a->text, b->text);
    default:
        return equal_items(m, a, b);
    }
}

bool value_has_order(const value *a, const value *b)
{
    if (value_is_number(a) && value_is_number(b))
        return true;
    return a->kind == b->kind && (a->kind == V_BOOLEAN || a->kind == V_TEXT ||
                                  (a->kind == V_RAW && a->type->kind == b->type->kind));
}

int value_compare(machine *m, const value *a, const value *b)
{
    if (!machine_spend(m, 1 + (value_work(a) + value_work(b)) / 16))
        return 0;
    if (!value_has_order(a, b))
        return (int)a->kind - (int)b->kind;
    if (value_is_real(a) || value_is_real(b)) {
        double x = value_real(a), y = value_real(b);
        return (x > y) - (x < y);
    }
    if (a->kind == V_TEXT)
        return bytes_cmp(a->text, b->text);
    if (a->kind == V_RAW)
        return type_compare(a->type, a->text, b->text);
    return (a->i > b->i) - (a->i < b->i);
}
