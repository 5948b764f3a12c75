#include "server/core/value_literal.h"

typedef struct scanner {
    arena *arena;
    bytes rest;
} scanner;

static void skip_spaces(scanner *s)
{
    while (s->rest.n && s->rest.p[0] == ' ')
        s->rest = bytes_from(s->rest, 1);
}

/* Consumes the word if it comes next. */
static bool take(scanner *s, const char *word)
{
    const size_t n = strlen(word);
    skip_spaces(s);
    if (s->rest.n < n || memcmp(s->rest.p, word, n) != 0)
        return false;
    s->rest = bytes_from(s->rest, n);
    return true;
}

/* Reads the rest of a quoted string, including the closing quote. Two quotes stand for one. */
static bool scan_quoted(scanner *s, bytes *ret)
{
    buf text = {0};
    bool is_closed = false;
    while (s->rest.n && !is_closed) {
        const bool is_quote = s->rest.p[0] == '\'';
        is_closed = is_quote && (s->rest.n == 1 || s->rest.p[1] != '\'');
        if (!is_closed)
            buf_u8(&text, s->rest.p[0]);
        s->rest = bytes_from(s->rest, is_quote && !is_closed ? 2 : 1);
    }
    const bytes all = buf_finish(&text, s->arena);
    *ret = all.n ? all : BYTES_EMPTY;
    return is_closed;
}

/* Reads a number or another value without quotes. */
static bool scan_word(scanner *s, bytes *ret)
{
    size_t n = 0;
    while (n < s->rest.n && !strchr(" ,:)]}", s->rest.p[n]))
        n++;
    *ret = bytes_of(s->rest.p, n);
    s->rest = bytes_from(s->rest, n);
    return n > 0;
}

/* Whether the n items form a valid value of the type. Sets and maps must be sorted, because another
 * order would make another key. */
static bool are_elements_of(const type *t, const bytes *items, uint32_t n)
{
    if (type_has_fields(t))
        return n == t->n_args;
    const bool is_sorted = t->kind == TYPE_SET || t->kind == TYPE_MAP;
    for (uint32_t i = 0; i < n; i += t->n_args) {
        if (is_sorted && i && type_compare(t->args[0], items[i - t->n_args], items[i]) >= 0)
            return false;
        if (t->kind == TYPE_VECTOR && !elements_fit_vector(t, items[i]))
            return false;
    }
    return t->kind == TYPE_VECTOR ? n == t->dimension : n % t->n_args == 0;
}

static bool scan_value(scanner *s, const type *t, bytes *ret);

/* Reads item i of a value, and the separator and the field's name before it. */
static bool scan_item(scanner *s, const type *t, uint32_t i, bytes *ret)
{
    if (i && !take(s, t->kind == TYPE_MAP && i % 2 ? ":" : ","))
        return false;
    if (type_has_fields(t) && i == t->n_args)
        return false;
    if (t->kind == TYPE_UDT && !(take(s, t->fields[i]) && take(s, ":")))
        return false;
    *ret = BYTES_NULL;
    return (type_has_fields(t) && take(s, "null")) || scan_value(s, t->args[i % t->n_args], ret);
}

/* Reads a collection, tuple, user type or vector, with its brackets. */
static bool scan_elements(scanner *s, const type *t, bytes *ret)
{
    const bool is_list = t->kind == TYPE_LIST || t->kind == TYPE_VECTOR;
    const bool is_tuple = t->kind == TYPE_TUPLE;
    bytes *items = NULL;
    uint32_t n = 0;
    if (!take(s, is_list ? "[" : is_tuple ? "(" : "{"))
        return false;
    for (; !take(s, is_list ? "]" : is_tuple ? ")" : "}"); n++) {
        items = arena_grow(s->arena, items, n, sizeof *items);
        if (!scan_item(s, t, n, &items[n]))
            return false;
    }
    if (!are_elements_of(t, items, n))
        return false;
    *ret = elements_build(s->arena, t, items, n);
    return true;
}

/* Reads a value of any type. The recursion is no deeper than the type. */
static bool scan_value(scanner *s, const type *t, bytes *ret)
{
    bytes text;
    err_info err = {0};
    if (type_has_elements(t))
        return scan_elements(s, t, ret);
    const bool needs_quotes = t->kind == TYPE_TEXT || t->kind == TYPE_ASCII;
    return (take(s, "'") ? scan_quoted(s, &text) : !needs_quotes && scan_word(s, &text)) &&
           type_from_text(s->arena, t, text, ret, &err) >= 0 && !bytes_is_null(*ret) &&
           type_validate(t, *ret, &err) >= 0;
}

/* Parses the literal of a collection, tuple, user type or vector. It works in a scratch arena and
 * copies only the result, because a caller may try many texts. */
bool value_from_literal(arena *a, const type *t, bytes text, bytes *ret)
{
    arena scratch;
    arena_init(&scratch, 1024);
    scanner s = {&scratch, text};
    bytes value = BYTES_NULL;
    const bool is_value = scan_elements(&s, t, &value) && !s.rest.n;
    if (is_value)
        *ret = arena_copy(a, value);
    arena_done(&scratch);
    return is_value;
}
