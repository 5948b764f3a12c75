/* type_print.c: values as CQL literals. */

#include "base/digits.h"
#include "base/hex.h"
#include "base/real.h"
#include "base/text.h"
#include "base/uuid.h"
#include "model/type/bigint.h"
#include "model/type/calendar.h"
#include "model/type/type.h"
#include "model/type/type_internal.h"

/* Integers longer than this are shown as bytes: their digits take quadratic time. */
enum { PRINTED_INTEGER_MAX = 32768 };

static void put_text(buf *out, bytes v, bool quoted)
{
    if (quoted)
        text_put_quoted(out, v, '\'');
    else
        buf_bytes(out, v);
}

static void print_varint(buf *out, bytes v)
{
    if (v.n > PRINTED_INTEGER_MAX) {
        hex_put(out, "0x", v);
        return;
    }
    digits d;
    digits_init(&d, v);
    if (d.negative)
        buf_u8(out, '-');
    buf_put(out, d.n ? d.d : "0", d.n ? d.n : 1);
    digits_done(&d);
}

/* Plain down to 0.000001, else with an exponent; digits and scale can be read back. */
static void print_decimal(buf *out, bytes v)
{
    if (v.n > PRINTED_INTEGER_MAX) {
        hex_put(out, "0x", v);
        return;
    }
    int64_t scale = (int32_t)get_be32(v.p);
    digits d;
    digits_init(&d, bytes_of(v.p + 4, v.n - 4));
    const char *s = d.n ? d.d : "0";
    int64_t n = d.n ? (int64_t)d.n : 1, adjusted = n - 1 - scale;
    if (d.negative)
        buf_u8(out, '-');
    if (scale < 0 || adjusted < -6) {
        buf_u8(out, (uint8_t)s[0]);
        if (n > 1)
            buf_u8(out, '.');
        buf_put(out, s + 1, (size_t)n - 1);
        buf_printf(out, "E%+lld", (long long)adjusted);
    } else if (scale == 0) {
        buf_put(out, s, (size_t)n);
    } else if (n > scale) {
        buf_put(out, s, (size_t)(n - scale));
        buf_u8(out, '.');
        buf_put(out, s + n - scale, (size_t)scale);
    } else {
        buf_str(out, "0.");
        for (int64_t i = n; i < scale; i++)
            buf_u8(out, '0');
        buf_put(out, s, (size_t)n);
    }
    digits_done(&d);
}

/* As Java does: all eight groups of IPv6, and what is but IPv4 in it as that. */
static void print_inet(buf *out, bytes v)
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    const uint8_t *four = v.n == 4 ? v.p : memcmp(v.p, mapped, 12) == 0 ? v.p + 12 : NULL;
    if (four)
        buf_printf(out, "%d.%d.%d.%d", four[0], four[1], four[2], four[3]);
    for (size_t i = 0; i < v.n && !four; i += 2)
        buf_printf(out, "%s%x", i ? ":" : "", get_be16(v.p + i));
}

static void print_uuid(buf *out, bytes v)
{
    uuid u;
    char s[UUID_TEXT];
    memcpy(u.b, v.p, 16);
    buf_str(out, uuid_format(u, s));
}

static void print_duration(buf *out, bytes v)
{
    int64_t d[3];
    duration_read(v, d);
    duration_print(out, (duration){d[0], d[1], d[2]});
}

static void print_time(buf *out, bytes v)
{
    uint64_t ns = get_be64(v.p);
    if (ns < 86400000000000)
        time_print(out, (int64_t)ns);
    else
        buf_printf(out, "%lld", (long long)ns);
}

static void print(buf *out, const type *t, bytes v, bool quoted);

static const char *brackets(const type *t)
{
    return t->kind == TYPE_LIST || t->kind == TYPE_VECTOR ? "[]"
           : t->kind == TYPE_TUPLE                        ? "()"
                                                          : "{}";
}

static void print_elements(buf *out, const type *t, bytes v)
{
    elements it;
    bytes item;
    elements_open(t, v, &it, NULL);
    it.nulls = true;
    buf_u8(out, (uint8_t)brackets(t)[0]);
    for (unsigned i = 0; elements_next(&it, &item); i++) {
        if (i)
            buf_str(out, t->kind == TYPE_MAP && i % 2 ? ": " : ", ");
        if (t->kind == TYPE_UDT)
            buf_printf(out, "%s: ", t->fields[i]);
        print(out, t->args[it.fields ? i : i % t->n_args], item, true);
    }
    buf_u8(out, (uint8_t)brackets(t)[1]);
}

/* Literals that CQL wants between quotes. */
static bool is_quoted_kind(type_kind k)
{
    return k == TYPE_TIMESTAMP || k == TYPE_DATE || k == TYPE_TIME || k == TYPE_INET;
}

static void print_native(buf *out, const type *t, bytes v)
{
    switch (t->kind) {
    case TYPE_BIGINT:
    case TYPE_COUNTER:
    case TYPE_INT:
    case TYPE_SMALLINT:
    case TYPE_TINYINT:
        digits_put_signed(out, get_signed(v));
        return;
    case TYPE_FLOAT:
    case TYPE_DOUBLE:
        real_put(out, get_real(v), v.n == 4);
        return;
    case TYPE_BOOLEAN:
        buf_str(out, v.p[0] ? "true" : "false");
        return;
    case TYPE_VARINT:
        print_varint(out, v);
        return;
    case TYPE_DECIMAL:
        print_decimal(out, v);
        return;
    case TYPE_UUID:
    case TYPE_TIMEUUID:
        print_uuid(out, v);
        return;
    case TYPE_INET:
        print_inet(out, v);
        return;
    case TYPE_TIMESTAMP:
        timestamp_print(out, get_signed(v));
        return;
    case TYPE_DATE:
        date_print(out, (int64_t)get_be32(v.p) - (1LL << 31));
        return;
    case TYPE_TIME:
        print_time(out, v);
        return;
    case TYPE_DURATION:
        print_duration(out, v);
        return;
    default:
        hex_put(out, "0x", v);
    }
}

static void print(buf *out, const type *t, bytes v, bool quoted)
{
    if (bytes_is_null(v)) {
        buf_str(out, "null");
        return;
    }
    if (t->kind == TYPE_TEXT || t->kind == TYPE_ASCII) {
        put_text(out, v, quoted);
        return;
    }
    if (type_has_elements(t)) {
        print_elements(out, t, v);
        return;
    }
    bool quotes = quoted && (is_quoted_kind(t->kind) || (v.n == 0 && t->kind != TYPE_BLOB));
    if (quotes)
        buf_u8(out, '\'');
    if (v.n || t->kind == TYPE_BLOB)
        print_native(out, t, v);
    if (quotes)
        buf_u8(out, '\'');
}

bool type_is_printable(const type *t, bytes value)
{
    elements it;
    bytes item;
    if (!value.n || !type_has_elements(t))
        return type_validate(t, value, NULL) == 0;
    bool printable = elements_open(t, value, &it, NULL) == 0;
    it.nulls = true;
    for (unsigned i = 0; printable && elements_next(&it, &item); i++)
        printable = type_is_printable(t->args[it.fields ? i : i % t->n_args], item);
    return printable && !it.bad;
}

void type_print(buf *out, const type *t, bytes value, bool quoted)
{
    if (!type_is_printable(t, value))
        hex_put(out, "0x", value);
    else
        print(out, t, value, quoted);
}

char *type_to_text(arena *a, const type *t, bytes value, bool quoted)
{
    buf b = {0};
    type_print(&b, t, value, quoted);
    return buf_finish_str(&b, a);
}
