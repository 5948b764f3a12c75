#include "tools/cqlsh/format/format.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "base/hex.h"

#define RED "\033[0;1;31m"
#define GREEN "\033[0;1;32m"
#define YELLOW "\033[0;1;33m"
#define BLUE "\033[0;1;34m"
#define MAGENTA "\033[0;1;35m"
#define DARK_MAGENTA "\033[0;35m"

static const char *color_of(const type *t)
{
    switch (t->kind) {
    case TYPE_TEXT:
    case TYPE_ASCII:
        return YELLOW;
    case TYPE_BLOB:
    case TYPE_CUSTOM:
        return DARK_MAGENTA;
    case TYPE_LIST:
    case TYPE_MAP:
    case TYPE_SET:
    case TYPE_TUPLE:
    case TYPE_UDT:
    case TYPE_VECTOR:
        return BLUE;
    default:
        return GREEN;
    }
}

static void put_floating(buf *out, bytes v, const format_options *o)
{
    number_form form = {v.n == 4 ? o->float_digits : o->double_digits, v.n == 4, o->decimal,
                        o->thousands};
    number_put(out, get_real(v), &form);
}

static void put(buf *out, const type *t, bytes v, bool inner, const format_options *o);

static void put_elements(buf *out, const type *t, bytes v, const format_options *o)
{
    const char *brackets = t->kind == TYPE_LIST || t->kind == TYPE_VECTOR ? "[]"
                           : t->kind == TYPE_TUPLE                        ? "()"
                                                                          : "{}";
    elements it;
    bytes item;
    bool fields = t->kind == TYPE_TUPLE || t->kind == TYPE_UDT;
    buf_u8(out, (uint8_t)brackets[0]);
    elements_open(t, v, &it, NULL);
    it.nulls = true;
    for (unsigned i = 0; elements_next(&it, &item); i++) {
        if (i)
            buf_str(out, t->kind == TYPE_MAP && i % 2 ? ": " : ", ");
        if (t->kind == TYPE_UDT) {
            text_escape(out, bytes_str(t->fields[i]), 0);
            buf_str(out, ": ");
        }
        put(out, t->args[fields ? i : i % t->n_args], item, true, o);
    }
    buf_u8(out, (uint8_t)brackets[1]);
}

/* Natives without a form of their own here: as in CQL. */
static void put_literal(buf *out, const type *t, bytes v, const format_options *o)
{
    arena a;
    bytes text;
    const number_form form = {.decimal = o->decimal, .thousands = o->thousands};
    arena_init(&a, 256);
    text = bytes_str(type_to_text(&a, t, v, false));
    if (t->kind == TYPE_DECIMAL || t->kind == TYPE_VARINT)
        number_put_digits(out, text, &form);
    else
        buf_bytes(out, text);
    arena_done(&a);
}

static void put_integer(buf *out, bytes v, const format_options *o)
{
    char text[24];
    const number_form form = {.thousands = o->thousands};
    int64_t n = get_signed(v);
    number_put_digits(
        out, bytes_of(text, (size_t)snprintf(text, sizeof text, "%lld", (long long)n)), &form);
}

/* In the short form of IPv6. */
static void put_address(buf *out, bytes v)
{
    char text[INET6_ADDRSTRLEN] = "";
    inet_ntop(v.n == 4 ? AF_INET : AF_INET6, v.p, text, sizeof text);
    buf_str(out, text);
}

/* Python knows the years to 9999, and so does its cqlsh: the day's number for all others. */
static void put_date(buf *out, const type *t, bytes v, const format_options *o)
{
    int64_t days = (int64_t)get_be32(v.p) - (1LL << 31);
    if (!o->file && (days < -719162 || days > 2932896))
        buf_printf(out, "%lld", (long long)days);
    else
        put_literal(out, t, v, o);
}

static void put_native(buf *out, const type *t, bytes v, const format_options *o)
{
    switch (t->kind) {
    case TYPE_BLOB:
    case TYPE_CUSTOM:
    case TYPE_COMPOSITE:
        hex_put(out, "0x", v);
        break;
    case TYPE_BOOLEAN:
        buf_str(out, o->truth[!!v.p[0]] ? o->truth[!!v.p[0]] : v.p[0] ? "True" : "False");
        break;
    case TYPE_FLOAT:
    case TYPE_DOUBLE:
        put_floating(out, v, o);
        break;
    case TYPE_TIMESTAMP:
        clock_put(out, (int64_t)get_be64(v.p), &o->clock);
        break;
    case TYPE_TINYINT:
    case TYPE_SMALLINT:
    case TYPE_INT:
    case TYPE_BIGINT:
    case TYPE_COUNTER:
        put_integer(out, v, o);
        break;
    case TYPE_INET:
        put_address(out, v);
        break;
    case TYPE_DATE:
        put_date(out, t, v, o);
        break;
    default:
        put_literal(out, t, v, o);
        break;
    }
}

static bool is_quoted(type_kind k)
{
    return k == TYPE_TEXT || k == TYPE_ASCII || k == TYPE_TIMESTAMP || k == TYPE_INET;
}

/* On a terminal without what would disturb it. */
static void put_text(buf *out, bytes v, bool quotes, const format_options *o)
{
    if (!o->file) {
        text_escape(out, v, quotes ? '\'' : 0);
        return;
    }
    for (const uint8_t *quote; quotes && v.n && (quote = memchr(v.p, '\'', v.n));) {
        size_t n = (size_t)(quote - v.p) + 1;
        buf_put(out, v.p, n);
        buf_u8(out, '\'');
        v = bytes_of(v.p + n, v.n - n);
    }
    buf_bytes(out, v);
}

static void put(buf *out, const type *t, bytes v, bool inner, const format_options *o)
{
    bool quotes = inner && is_quoted(t->kind);
    if (bytes_is_null(v)) {
        buf_str(out, o->null ? o->null : "null");
        return;
    }
    if (type_has_elements(t)) {
        put_elements(out, t, v, o);
        return;
    }
    if (quotes)
        buf_u8(out, '\'');
    if (t->kind == TYPE_TEXT || t->kind == TYPE_ASCII)
        put_text(out, v, quotes, o);
    else if (v.n || t->kind == TYPE_BLOB || t->kind == TYPE_CUSTOM)
        put_native(out, t, v, o);
    if (quotes)
        buf_u8(out, '\'');
}

static table_cell make(arena *a, buf *text, const char *color)
{
    table_cell c = {.text = buf_finish(text, a), .color = color};
    c.width = text_width(c.text);
    return c;
}

/* Texts are shown whatever they hold: what is no UTF-8 is escaped. */
static bool is_shown(const type *t, bytes v)
{
    return bytes_is_null(v) || t->kind == TYPE_TEXT || t->kind == TYPE_ASCII ||
           type_is_printable(t, v);
}

void format_put(buf *out, const type *t, bytes value, const format_options *o)
{
    if (is_shown(t, value))
        put(out, t, value, false, o);
    else
        hex_put(out, "0x", value);
}

table_cell format_value(arena *a, const type *t, bytes value, const format_options *o)
{
    buf text = {0};
    const char *color = bytes_is_null(value) ? RED : color_of(t);
    format_put(&text, t, value, o);
    return make(a, &text, o->color ? color : NULL);
}

table_cell format_header(arena *a, const char *name, const char *color, const format_options *o)
{
    buf text = {0};
    text_escape(&text, bytes_str(name), 0);
    return make(a, &text, o->color ? (color ? color : MAGENTA) : NULL);
}
