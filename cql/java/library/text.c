/* Methods of String and StringBuilder. Like the JDK's, they return the same String when nothing
 * changes, which == can tell. */
#include <ctype.h>

#include "cql/java/methods.h"

static value result(machine *m, value of, utf16 s)
{
    if (of.id == C_STRING && s.p == of.string->p && s.n == of.string->n)
        return of;
    return s.n ? value_string(m, s) : value_constant(S_EMPTY);
}

/* length, isEmpty */
METHOD(run_length)
{
    return c->returns->id == C_INT ? value_int((int64_t)SELF.string->n)
                                   : value_bool(!SELF.string->n);
}

METHOD(run_char_at)
{
    utf16 s = *SELF.string;
    if (LAST.i >= 0 && (size_t)LAST.i < s.n)
        return value_integer(C_CHAR, s.p[LAST.i]);
    return SELF.id == C_STRING
               ? machine_throw(m, C_STRING_INDEX, "String index out of range: %d", (int)LAST.i)
               : machine_throw(m, C_STRING_INDEX, "index %d, length %zu", (int)LAST.i, s.n);
}

METHOD(run_substring)
{
    utf16 s = *SELF.string;
    int64_t from = c->args[1].i, to = c->n == 3 ? LAST.i : (int64_t)s.n;
    if (from < 0 || from > to || (size_t)to > s.n)
        return machine_throw(m, C_STRING_INDEX, "%s %d, end %d, length %zu",
                             SELF.id == C_STRING ? "begin" : "start", (int)from, (int)to, s.n);
    return result(m, SELF, utf16_part(s, (size_t)from, (size_t)to));
}

/* ---- searching ---- */

/* -1: it is absent. */
static int64_t co_fn find_first(machine *m, utf16 s, size_t from, utf16 part)
{
    bytes all = utf16_bytes(s);
    for (size_t at = 2 * from; at <= all.n && !m->stopped; at++) {
        const uint8_t *hit = memmem(all.p + at, all.n - at, part.p, 2 * part.n);
        size_t found = hit ? (size_t)(hit - all.p) : all.n;
        machine_spend(m, 1 + (found - at + part.n) / 16);
        if (!hit || found % 2 == 0)
            return hit ? (int64_t)found / 2 : -1;
        at = found;
    }
    return -1;
}

static int64_t co_fn find_last(machine *m, utf16 s, utf16 part)
{
    int64_t i = (int64_t)s.n - (int64_t)part.n;
    while (i >= 0 && memcmp(s.p + i, part.p, 2 * part.n) != 0)
        i = machine_spend(m, 1 + part.n / 128) ? i - 1 : -1;
    return i < 0 ? -1 : i;
}

/* What is searched for: a string, or a code point. */
static utf16 pattern_of(value v, uint16_t units[2])
{
    return class_is_box(v.id) ? (utf16){units, utf16_encode((uint32_t)v.i, units)} : *v.string;
}

METHOD(run_find)
{
    uint16_t units[2];
    if (LAST.id == C_INT && (LAST.i < 0 || LAST.i > 0x10ffff))
        return value_int(-1);
    utf16 part = pattern_of(LAST, units);
    int64_t at = c->variant == FIND_LAST ? find_last(m, *SELF.string, part)
                                         : find_first(m, *SELF.string, 0, part);
    return c->variant == FIND_ANY ? value_bool(at >= 0) : value_int(at);
}

METHOD(run_begins_ends)
{
    utf16 s = *SELF.string, part = *LAST.string;
    machine_spend(m, part.n / 128);
    return value_bool(part.n <= s.n && memcmp(s.p + (c->variant == FIND_LAST ? s.n - part.n : 0),
                                              part.p, 2 * part.n) == 0);
}

METHOD(run_trim)
{
    utf16 s = *SELF.string;
    size_t from = 0, to = s.n;
    while (from < to && s.p[from] <= ' ' && machine_walk(m, from))
        from++;
    while (from < to && s.p[to - 1] <= ' ' && machine_walk(m, to))
        to--;
    return result(m, SELF, utf16_part(s, from, to));
}

/* An empty target is found before every unit, and at the end. */
METHOD(run_replace)
{
    uint16_t units[2][2];
    utf16 s = *SELF.string, out = UTF16_EMPTY;
    utf16 target = pattern_of(c->args[1], units[0]), with = pattern_of(LAST, units[1]);
    int64_t at = find_first(m, s, 0, target);
    size_t done = 0;
    if (at < 0 || (LAST.id == C_CHAR && LAST.i == c->args[1].i))
        return SELF;
    for (; at >= 0; at = find_first(m, s, done + !target.n, target)) {
        utf16_add(m, &out, utf16_part(s, done, (size_t)at));
        utf16_add(m, &out, with);
        done = (size_t)at + target.n;
    }
    utf16_add(m, &out, utf16_part(s, done, s.n));
    return result(m, NIL, out);
}

/* ---- splitting and joining ---- */

/* The character that stands at *i of a regular expression. -1: an operator. */
static int literal_at(utf16 regex, size_t *i)
{
    uint16_t c = regex.p[(*i)++];
    if (c == '\\' && *i < regex.n && regex.p[*i] < 0x80 && ispunct(regex.p[*i]))
        return regex.p[(*i)++];
    return c && c < 0x80 && strchr("\\^$.|?*+()[{", c) ? -1 : c;
}

static const char regex_refusal[] =
    "split supports only a literal separator, not a regular expression";

const char *split_unsupported(utf16 regex)
{
    for (size_t i = 0; i < regex.n;)
        if (literal_at(regex, &i) < 0)
            return regex_refusal;
    return NULL;
}

METHOD(run_split)
{
    utf16 s = *SELF.string, by = UTF16_EMPTY;
    for (size_t i = 0; i < LAST.string->n && !m->stopped;) {
        int literal = literal_at(*LAST.string, &i);
        if (literal < 0)
            return machine_give_up(m, C_UNSUPPORTED, regex_refusal);
        utf16_add_char(m, &by, (uint32_t)literal);
    }
    value parts = sequence_new(m, C_ARRAY, 0);
    size_t done = 0;
    for (int64_t at; (at = find_first(m, s, done + !by.n, by)) >= 0; done = (size_t)at + by.n)
        sequence_add(m, parts.list, result(m, SELF, utf16_part(s, done, (size_t)at)));
    sequence_add(m, parts.list, result(m, SELF, utf16_part(s, done, s.n)));
    while (s.n && parts.list->n && !parts.list->at[parts.list->n - 1].string->n)
        parts.list->n--;
    return parts;
}

METHOD(run_join)
{
    if (!SELF.id)
        return machine_null(m);
    if (!LAST.id || class_extends(LAST.id, C_CHAR_SEQUENCE))
        return value_string(m, value_print(m, LAST));
    utf16 out = UTF16_EMPTY;
    iterator it = iterator_of(m, LAST);
    value v;
    for (bool first = true; iterator_next(m, &it, &v); first = false) {
        utf16_add(m, &out, first ? UTF16_EMPTY : *SELF.string);
        utf16_add(m, &out, value_print(m, value_check(m, v, C_CHAR_SEQUENCE)));
    }
    return value_string(m, out);
}

METHOD(run_concat)
{
    utf16 s = *SELF.string;
    utf16_add(m, &s, *LAST.string);
    return result(m, SELF, s);
}

METHOD(run_new_string)
{
    return value_string(m, c->n ? *SELF.string : UTF16_EMPTY);
}

/* ---- StringBuilder ---- */

METHOD(run_new_builder)
{
    bool capacity = c->n && SELF.id == C_INT;
    if (capacity && SELF.i < 0)
        return machine_throw(m, C_NEGATIVE_SIZE, "%d", (int)SELF.i);
    utf16 *builder = arena_new(m->arena, utf16);
    *builder = c->n && !capacity ? *SELF.string : UTF16_EMPTY;
    return value_fresh(m, (value){C_BUILDER, .builder = builder});
}

METHOD(run_append)
{
    uint16_t units[PRIMITIVE_TEXT_MAX];
    machine_spend(m, class_is_real(LAST.id) ? REAL_PRINT_WORK : 0);
    utf16_add(m, SELF.builder,
              class_is_box(LAST.id) ? primitive_print(LAST, units) : value_print(m, LAST));
    return SELF;
}

/* Surrogate pairs keep their order. */
METHOD(run_reverse)
{
    utf16 s = *SELF.builder;
    uint16_t *out = machine_alloc(m, 2 * s.n);
    for (size_t i = 0; out && i < s.n && machine_spend(m, 1);) {
        uint32_t code_point = utf16_next(s, &i);
        utf16_encode(code_point, out + s.n - i);
    }
    if (out)
        *SELF.builder = (utf16){out, s.n};
    return SELF;
}
