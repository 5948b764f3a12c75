#include "model/type/json_write.h"

#include <ctype.h>
#include <math.h>

#include "base/must.h"
#include "base/real.h"
#include "base/unicode.h"
#include "model/type/calendar.h"

/* How many bytes at the start need no escape, if those above `highest` may need one. */
static size_t count_plain(bytes s, uint8_t highest)
{
    size_t n = 0;
    while (n < s.n && s.p[n] >= ' ' && s.p[n] <= highest && s.p[n] != '"' && s.p[n] != '\\')
        n++;
    return n;
}

/* Cassandra escapes only what JSON demands, in upper case. */
static void put_escaped(buf *out, bytes s, bool printable)
{
    static const char *const shorts[] = {
        ['\b'] = "\\b", ['\t'] = "\\t", ['\n'] = "\\n", ['\f'] = "\\f",
        ['\r'] = "\\r", ['"'] = "\\\"", ['\\'] = "\\\\"};
    for (size_t i = 0, n; i < s.n; i += n ? n : 1) {
        if ((n = count_plain(bytes_from(s, i), printable ? '~' : UINT8_MAX))) {
            buf_put(out, s.p + i, n);
            continue;
        }
        uint32_t c = s.p[i];
        n = printable && c >= 0x80 ? unicode_next(bytes_from(s, i), &c) : 1;
        if (c < ARRAY_LEN(shorts) && shorts[c])
            buf_put(out, shorts[c], 2);
        else if (printable ? n && unicode_is_control(c) : c < 0x20)
            buf_printf(out, printable ? "\\u%04x" : "\\u%04X", c);
        else if (n == 1)
            buf_u8(out, s.p[i]);
        else
            unicode_put(out, n ? c : 0xfffd);
    }
}

void json_write_string(buf *out, bytes s)
{
    buf_u8(out, '"');
    put_escaped(out, s, false);
    buf_u8(out, '"');
}

void json_write_printable(buf *out, bytes s)
{
    buf_u8(out, '"');
    put_escaped(out, s, true);
    buf_u8(out, '"');
}

static void count_written(json_writer *w, size_t n)
{
    w->written += n;
    if (!w->check || w->result < 0 || w->written - w->checked < JSON_CHECK_BYTES)
        return;
    w->checked = w->written;
    w->result = w->check(w);
}

static void put_string(json_writer *w, bytes s)
{
    enum { PIECE = JSON_CHECK_BYTES / 4 };
    buf_u8(w->out, '"');
    for (size_t at = 0; at < s.n && w->result == 0; at += PIECE) {
        size_t before = w->out->n;
        put_escaped(w->out, bytes_of(s.p + at, s.n - at < PIECE ? s.n - at : PIECE), false);
        count_written(w, w->out->n - before);
    }
    buf_u8(w->out, '"');
}

void json_write_name(buf *out, const char *name)
{
    bool lower = true;
    for (const char *p = name; *p; p++)
        lower &= !isupper((unsigned char)*p);
    buf_str(out, lower ? "\"" : "\"\\\"");
    put_escaped(out, bytes_str(name), false);
    buf_str(out, lower ? "\"" : "\\\"\"");
}

/* Keys are strings, whatever they are of. */
static void put_key(json_writer *w, const type *t, bytes value)
{
    buf key = {0}, *out = w->out;
    w->out = &key;
    json_writer_put(w, t, value);
    w->out = out;
    if (key.n && key.p[0] == '"')
        buf_bytes(out, buf_view(&key));
    else
        put_string(w, buf_view(&key));
    buf_done(&key);
}

static void put_elements(json_writer *w, const type *t, bytes value)
{
    bool object = t->kind == TYPE_MAP || t->kind == TYPE_UDT;
    buf *out = w->out;
    elements it;
    bytes item;
    if (t->kind == TYPE_UDT && !value.n) /* every field is missing: each is null */
        value = elements_build(w->arena, t, arena_array(w->arena, bytes, t->n_args), t->n_args);
    elements_open(t, value, &it, NULL);
    it.nulls = t->kind == TYPE_LIST;
    buf_u8(out, object ? '{' : '[');
    for (unsigned i = 0; w->result == 0 && elements_next(&it, &item); i++) {
        const type *of = t->args[it.fields ? i : t->kind == TYPE_MAP ? i % 2 : 0];
        bool key = t->kind == TYPE_MAP && i % 2 == 0;
        size_t before = out->n;
        if (i)
            buf_put(out, t->kind == TYPE_MAP && !key ? ": " : ", ", 2);
        if (t->kind == TYPE_UDT) {
            json_write_name(out, t->fields[i]);
            buf_str(out, ": ");
        }
        count_written(w, out->n - before + sizeof "null");
        if (key)
            put_key(w, of, item);
        else
            json_writer_put(w, of, item);
    }
    buf_u8(out, object ? '}' : ']');
}

static bool is_number(type_kind k)
{
    return k == TYPE_BIGINT || k == TYPE_COUNTER || k == TYPE_DECIMAL || k == TYPE_DOUBLE ||
           k == TYPE_FLOAT || k == TYPE_INT || k == TYPE_VARINT || k == TYPE_SMALLINT ||
           k == TYPE_TINYINT || k == TYPE_BOOLEAN;
}

/* Values whose text needs no escape. */
static void put_literal(json_writer *w, const type *t, bytes value, bool quoted)
{
    buf *out = w->out;
    const size_t start = out->n;
    if (quoted)
        buf_u8(out, '"');
    type_print(out, t, value, false);
    if (quoted)
        buf_u8(out, '"');
    count_written(w, out->n - start);
}

/* JSON has no NaN and no infinities. */
static void put_real(json_writer *w, const type *t, bytes value)
{
    const double d = get_real(value);
    const size_t start = w->out->n;
    if (isfinite(d)) {
        real_put(w->out, d, t->kind == TYPE_FLOAT);
        count_written(w, w->out->n - start);
    } else if (w->names_non_finite) {
        put_literal(w, t, value, true);
    } else {
        buf_str(w->out, "null");
    }
}

void json_writer_put(json_writer *w, const type *t, bytes value)
{
    buf *out = w->out;
    if (!value.p) {
        buf_str(out, "null");
        return;
    }
    if (type_has_elements(t)) {
        put_elements(w, t, value);
        return;
    }
    if (t->kind == TYPE_TEXT || t->kind == TYPE_ASCII) {
        put_string(w, value);
        return;
    }
    if (t->kind == TYPE_TIMESTAMP && value.n == 8) {
        buf_u8(out, '"');
        timestamp_print_iso(out, (int64_t)get_be64(value.p), ' ');
        buf_u8(out, '"');
        return;
    }
    if ((t->kind == TYPE_FLOAT && value.n == 4) || (t->kind == TYPE_DOUBLE && value.n == 8))
        put_real(w, t, value);
    else if (is_number(t->kind) || t->kind == TYPE_UUID || t->kind == TYPE_TIMEUUID)
        put_literal(w, t, value, !is_number(t->kind) || !value.n);
    else
        put_string(w, bytes_str(type_to_text(w->arena, t, value, false)));
}

void json_write(buf *out, const type *t, bytes value, arena *a)
{
    /* Does not suspend: the writer has no callback. */
    json_writer_put(&(json_writer){.out = out, .arena = a}, t, value);
}
