#include "tools/cqlsh/copy/value.h"

#include <ctype.h>

#include "base/vec.h"
#include "tools/cqlsh/format/clock.h"

static bytes trim(bytes s)
{
    while (s.n && strchr(" \t\r\n", s.p[s.n - 1]))
        s.n--;
    while (s.n && strchr(" \t\r\n", s.p[0]))
        s.p++, s.n--;
    return s;
}

bool value_is_text(const type *t)
{
    return t->kind == TYPE_TEXT || t->kind == TYPE_ASCII;
}

static int complain(const type *t, bytes text, const char *hint, err_info *e)
{
    arena a;
    arena_init(&a, 256);
    int r = err_set(e, ERR_INVALID, "Failed to parse %.*s : it is not a valid %s%s",
                    (int)(text.n < 200 ? text.n : 200), (const char *)text.p, type_cql_name(&a, t),
                    hint);
    arena_done(&a);
    return r;
}

/* ---- natives ---- */

static int parse_boolean(arena *a, const type *t, bytes text, const value_form *f, bytes *ret,
                         err_info *e)
{
    for (int i = 0; i < 2; i++)
        if (bytes_eq_str_nocase(text, f->truth[i])) {
            *ret = arena_copy(a, i ? BYTES_LIT("\1") : BYTES_LIT("\0"));
            return 0;
        }
    return complain(t, text, "; set the accepted words with BOOLSTYLE, as in BOOLSTYLE='yes,no'",
                    e);
}

bool value_is_number(const type *t)
{
    switch (t->kind) {
    case TYPE_TINYINT:
    case TYPE_SMALLINT:
    case TYPE_INT:
    case TYPE_BIGINT:
    case TYPE_COUNTER:
    case TYPE_VARINT:
    case TYPE_FLOAT:
    case TYPE_DOUBLE:
    case TYPE_DECIMAL:
        return true;
    default:
        return false;
    }
}

/* Programs that know only floats write the integer 5 as 5.0. But 5.000 may be five thousand. */
static bytes without_fraction(const type *t, bytes s)
{
    const uint8_t *point = memchr(s.p, '.', s.n);
    if (!point || t->kind == TYPE_FLOAT || t->kind == TYPE_DOUBLE || t->kind == TYPE_DECIMAL)
        return s;
    size_t zeros = 0, n = (size_t)(s.p + s.n - point) - 1;
    while (zeros < n && point[1 + zeros] == '0')
        zeros++;
    return n && zeros == n && n != 3 ? bytes_of(s.p, (size_t)(point - s.p)) : s;
}

/* Converts the number forms that only Python accepts: inf, and underscores between digits.
 * Cassandra's COPY reads numbers with Python. */
static bytes without_python_forms(arena *a, bytes s)
{
    const size_t sign = s.n && (s.p[0] == '-' || s.p[0] == '+');
    if (bytes_eq_str_nocase(bytes_from(s, sign), "inf"))
        return arena_join(a, s, BYTES_LIT("inity"));
    if (!s.n || !memchr(s.p, '_', s.n))
        return s;
    uint8_t *to = arena_alloc(a, s.n);
    size_t n = 0;
    for (size_t i = 0; i < s.n; i++)
        if (s.p[i] != '_' || i == 0 || i + 1 == s.n || !isdigit(s.p[i - 1]) || !isdigit(s.p[i + 1]))
            to[n++] = s.p[i];
    return bytes_of(to, n);
}

static const char *hint_for_number(bytes text)
{
    bool digits = false;
    for (size_t i = 0; i < text.n; i++)
        digits = digits || (text.p[i] >= '0' && text.p[i] <= '9');
    if (!digits)
        return "; set the null marker with NULL, as in NULL='N/A'";
    return memchr(text.p, ',', text.n) || memchr(text.p, '.', text.n)
               ? "; set the separators with DECIMALSEP and THOUSANDSSEP"
               : "";
}

static int parse_number(arena *a, const type *t, bytes text, const value_form *f, bytes *ret,
                        err_info *e)
{
    bytes plain = text;
    const number_form form = {.decimal = f->decimal, .thousands = f->thousands};
    if (f->decimal || f->thousands) {
        buf out = {0};
        bool fine = number_clean(text, &form, &out);
        plain = fine ? arena_copy(a, buf_view(&out)) : BYTES_LIT("?");
        buf_done(&out);
    }
    plain = without_python_forms(a, plain);
    if (type_from_text(a, t, without_fraction(t, plain), ret, NULL) == 0)
        return 0;
    return complain(t, text, hint_for_number(text), e);
}

static bool parse_named_form(arena *a, const type *t, bytes text, const char *form, bytes *ret)
{
    const char *s = arena_str(a, text);
    int64_t v;
    bool date = t->kind == TYPE_DATE;
    if (!(date ? clock_read_date(s, form, &v) : clock_read(s, form, &v)))
        return false;
    *ret = arena_be(a, date ? (uint64_t)(v + (1LL << 31)) : (uint64_t)v, date ? 4 : 8);
    return true;
}

static int parse_time(arena *a, const type *t, bytes text, const value_form *f, bytes *ret,
                      err_info *e)
{
    if (f->time_format && parse_named_form(a, t, text, f->time_format, ret))
        return 0;
    /* A bare number would be a day of some other count, as spreadsheets have them. */
    bool number = t->kind == TYPE_DATE && !memchr(text.p, '-', text.n);
    if (!number && type_from_text(a, t, text, ret, NULL) == 0)
        return 0;
    return complain(t, text,
                    "; set the format with DATETIMEFORMAT, as in DATETIMEFORMAT='%d.%m.%Y'", e);
}

static int parse_native(arena *a, const type *t, bytes text, const value_form *f, bytes *ret,
                        err_info *e)
{
    if (value_is_text(t)) {
        *ret = text;
        return type_validate(t, text, e);
    }
    text = trim(text);
    if (text.n == 0 && t->kind != TYPE_BLOB) {
        *ret = BYTES_NULL;
        return 0;
    }
    if (t->kind == TYPE_BOOLEAN)
        return parse_boolean(a, t, text, f, ret, e);
    if (value_is_number(t))
        return parse_number(a, t, text, f, ret, e);
    if (t->kind == TYPE_TIMESTAMP || t->kind == TYPE_DATE)
        return parse_time(a, t, text, f, ret, e);
    return type_from_text(a, t, text, ret, NULL) < 0 ? complain(t, text, "", e) : 0;
}

/* ---- collections, tuples, user types ---- */

typedef struct element {
    bytes text;
    bool quoted;
} element;

typedef vec(element) element_list;

/* Behind the quoted text at i; the end of s when it does not end. */
static size_t skip_quoted(bytes s, size_t i)
{
    for (i++; i < s.n; i++)
        if (s.p[i] == '\'' && !(i + 1 < s.n && s.p[i + 1] == '\''))
            return i + 1;
        else if (s.p[i] == '\'')
            i++;
    return s.n;
}

/* Up to the next separator that stands outside of quotes and brackets. */
static size_t find_end(bytes s, size_t i, const char *separator)
{
    size_t n = strlen(separator);
    int depth = 0;
    while (i < s.n) {
        if (s.p[i] == '\'') {
            i = skip_quoted(s, i);
            continue;
        }
        if (depth == 0 && s.n - i >= n && !memcmp(s.p + i, separator, n))
            return i;
        depth += s.p[i] == '[' || s.p[i] == '{' || s.p[i] == '(';
        depth -= s.p[i] == ']' || s.p[i] == '}' || s.p[i] == ')';
        i++;
    }
    return s.n;
}

/* Without its quotes. */
static element take(arena *a, bytes s)
{
    s = trim(s);
    if (s.n < 2 || s.p[0] != '\'' || s.p[s.n - 1] != '\'')
        return (element){s, false};
    uint8_t *to = arena_alloc(a, s.n), *p = to;
    for (size_t i = 1; i + 1 < s.n; i++) {
        *p++ = s.p[i];
        i += s.p[i] == '\'' && s.p[i + 1] == '\'' && i + 2 < s.n;
    }
    return (element){bytes_of(to, (size_t)(p - to)), true};
}

/* Times have colons, too, so that with a blank behind it is looked for first. */
static void split_pair(arena *a, bytes s, element_list *to)
{
    size_t at = find_end(s, 0, ": ");
    at = at < s.n ? at : find_end(s, 0, ":");
    bytes rest = at < s.n ? bytes_of(s.p + at + 1, s.n - at - 1) : BYTES_EMPTY;
    vec_push(to, take(a, bytes_of(s.p, at)));
    vec_push(to, take(a, rest));
}

static int split(arena *a, const type *t, bytes s, element_list *to, err_info *e)
{
    static const char open[] = "[{(", close[] = "]})";
    s = trim(s);
    const char *bracket = s.n >= 2 ? memchr(open, s.p[0], 3) : NULL;
    if (!bracket || s.p[s.n - 1] != (uint8_t)close[bracket - open])
        return complain(t, s, ": it should start and end with matching parentheses", e);
    s = bytes_of(s.p + 1, s.n - 2);
    if (trim(s).n == 0)
        return 0;
    for (size_t i = 0, end; i <= s.n; i = end + 1) {
        end = find_end(s, i, ",");
        if (t->kind == TYPE_MAP || t->kind == TYPE_UDT)
            split_pair(a, bytes_of(s.p + i, end - i), to);
        else
            vec_push(to, take(a, bytes_of(s.p + i, end - i)));
    }
    return 0;
}

/* Only fields may be null; within a collection an empty text is one. */
static int parse_element(arena *a, const type *t, const element *from, const value_form *f,
                         bytes *ret, err_info *e)
{
    if (from->quoted || value_is_text(t))
        return parse_native(a, t, from->text, f, ret, e);
    return value_parse(a, t, from->text, f, ret, e);
}

static int parse_items(arena *a, const type *t, const element_list *from, const value_form *f,
                       bytes *items, err_info *e)
{
    int r = 0;
    bool vector = t->kind == TYPE_VECTOR;
    if (vector && from->n != t->dimension)
        return err_set(e, ERR_INVALID, "%zu values for a vector of %u", from->n, t->dimension);
    for (size_t i = 0; i < from->n && r == 0; i++) {
        r = parse_element(a, t->args[i % t->n_args], &from->p[i], f, &items[i], e);
        if (r == 0 && (vector ? !elements_fit_vector(t, items[i]) : bytes_is_null(items[i])))
            r = err_set(e, ERR_INVALID, "Empty values are not allowed in %s",
                        vector ? "vectors" : "collections");
    }
    return r;
}

static int parse_fields(arena *a, const type *t, const element_list *from, const value_form *f,
                        bytes *items, err_info *e)
{
    for (size_t i = 0; i < from->n; i++) {
        const element *v = &from->p[i];
        if (i >= t->n_args)
            return err_set(e, ERR_INVALID, "%zu values for a tuple of %d", from->n, t->n_args);
        bool null = !v->quoted && bytes_eq_str(v->text, f->null);
        int r = null ? 0 : parse_element(a, t->args[i], v, f, &items[i], e);
        if (r < 0)
            return r;
    }
    return 0;
}

/* A name in double quotes stands for itself. */
static bytes field_name(bytes s)
{
    return s.n >= 2 && s.p[0] == '"' && s.p[s.n - 1] == '"' ? bytes_of(s.p + 1, s.n - 2) : s;
}

/* Fields come by name, in any order. */
static int parse_user_type(arena *a, const type *t, const element_list *from, const value_form *f,
                           bytes *items, err_info *e)
{
    for (size_t i = 0; i + 1 < from->n; i += 2) {
        const element *v = &from->p[i + 1];
        bytes name = field_name(from->p[i].text);
        unsigned at = 0;
        while (at < t->n_args && !bytes_eq_str(name, t->fields[at]))
            at++;
        if (at == t->n_args)
            return err_set(e, ERR_INVALID, "type %s has no field %.*s", t->name, (int)name.n,
                           (const char *)name.p);
        bool null = !v->quoted && bytes_eq_str(v->text, f->null);
        int r = null ? 0 : parse_element(a, t->args[at], v, f, &items[at], e);
        if (r < 0)
            return r;
    }
    return 0;
}

static int parse_parts(arena *a, const type *t, bytes text, const value_form *f, bytes *ret,
                       err_info *e)
{
    element_list list = {0};
    bool fields = t->kind == TYPE_TUPLE || t->kind == TYPE_UDT;
    int r = split(a, t, text, &list, e);
    size_t n = fields ? t->n_args : list.n;
    bytes *items = arena_array(a, bytes, n);
    if (r == 0 && t->kind == TYPE_UDT)
        r = parse_user_type(a, t, &list, f, items, e);
    else if (r == 0 && t->kind == TYPE_TUPLE)
        r = parse_fields(a, t, &list, f, items, e);
    else if (r == 0)
        r = parse_items(a, t, &list, f, items, e);
    if (r == 0)
        *ret = elements_build(a, t, items, n);
    vec_done(&list);
    return r;
}

int value_parse(arena *a, const type *t, bytes text, const value_form *f, bytes *ret, err_info *e)
{
    if (bytes_eq_str(text, f->null)) {
        *ret = BYTES_NULL;
        return 0;
    }
    if (type_has_elements(t))
        return parse_parts(a, t, text, f, ret, e);
    return parse_native(a, t, text, f, ret, e);
}
