/* The values of number, character and string literals. */
#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdlib.h>

#include "cql/java/compiler/parser.h"
#include "cql/java/methods.h"

value body_intern(body_parser *p, utf16 s)
{
    for (unsigned i = 0; i < CONSTANT_STRINGS; i++)
        if (bytes_eq(utf16_bytes(s), utf16_bytes(constant_strings[i])))
            return value_constant(i);
    utf16 *known = map_get(&p->strings, utf16_bytes(s));
    if (!known) {
        known = arena_new(p->arena, utf16);
        *known = s;
        map_put(&p->strings, utf16_bytes(s), known);
    }
    return (value){C_STRING, .string = known};
}

/* After a backslash. */
static uint32_t take_escape(body_parser *p, reader *r)
{
    static const char letters[] = "btnfrs\"'\\", meanings[] = "\b\t\n\f\r \"'\\";
    uint32_t c = rd_u8(r);
    const char *known = c ? strchr(letters, (int)c) : NULL;
    if (known)
        return (uint32_t)meanings[known - letters];
    if (c < '0' || c > '7')
        body_fail(p, "Invalid escape sequence");
    unsigned more = c <= '3' ? 2 : 1;
    for (c &= 7; more-- && rd_left(r) && *r->p >= '0' && *r->p <= '7';)
        c = c << 3 | (rd_u8(r) & 7);
    return c;
}

static uint32_t take_character(body_parser *p, reader *r)
{
    uint32_t c = rd_u8(r);
    unsigned more = c >= 0xf0 ? 3 : c >= 0xe0 ? 2 : c >= 0xc0 ? 1 : 0;
    if (c == '\\')
        return take_escape(p, r);
    for (c &= more ? 0x3fu >> more : 0x7f; more-- && rd_left(r);)
        c = c << 6 | (rd_u8(r) & 0x3f);
    return c;
}

static utf16 unescape(body_parser *p, bytes source)
{
    uint16_t *units = arena_array(p->arena, uint16_t, source.n + 2);
    size_t n = 0;
    for (reader r = reader_of(source); rd_left(&r);)
        n += utf16_encode(take_character(p, &r), units + n);
    return (utf16){units, n};
}

/* NIL: malformed or out of range. */
static value integer_of(char *digits, bool negated)
{
    size_t n = strlen(digits);
    class_id id = (digits[n - 1] | 0x20) == 'l' ? C_LONG : C_INT;
    char mark = (char)(digits[1] | 0x20);
    int base = digits[0] != '0' ? 10 : mark == 'x' ? 16 : mark == 'b' ? 2 : 8;
    if (id == C_LONG)
        digits[n - 1] = 0;
    digits += base == 16 || base == 2 ? 2 : 0;
    char *end;
    errno = 0;
    uint64_t u = strtoull(digits, &end, base), most = id == C_LONG ? UINT64_MAX : UINT32_MAX;
    if (errno || *end || end == digits || strpbrk(digits, "xX") ||
        u > (base == 10 ? most / 2 + negated : most))
        return NIL;
    return value_convert(value_integer(C_LONG, (int64_t)u), id);
}

static value real_of(const char *digits, bool hex)
{
    value v = real_parse(digits, (digits[strlen(digits) - 1] | 0x20) == 'f' ? C_FLOAT : C_DOUBLE);
    bool zero = strspn(digits, "0.xX") >= strcspn(digits, hex ? "pP" : "eEfFdD");
    return isinf(v.d) || (v.d == 0 && !zero) ? NIL : v;
}

static value number_of(char *source, bool negated)
{
    bool hex = source[0] == '0' && (source[1] | 0x20) == 'x';
    int (*is_digit)(int) = hex ? isxdigit : isdigit;
    size_t n = 0;
    for (const char *c = source; *c; c++)
        if (*c != '_')
            source[n++] = *c;
        else if (!is_digit((unsigned char)source[n - 1]) ||
                 (c[1] != '_' && !is_digit((unsigned char)c[1])))
            return NIL;
    source[n] = 0;
    return strpbrk(source, hex ? ".pP" : ".eEfFdD") ? real_of(source, hex)
                                                    : integer_of(source, negated);
}

node *body_literal(body_parser *p, bool negated)
{
    value v;
    if (p->now.kind == T_NUMBER) {
        v = number_of(arena_str(p->arena, p->now.text), negated);
        if (!v.id)
            return body_fail(p, "%s is not a number, or is out of range", body_word(p));
    } else {
        utf16 s = unescape(p, p->now.text);
        if (p->now.kind == T_CHAR && s.n != 1)
            return body_fail(p, "Invalid character constant");
        v = p->now.kind == T_CHAR ? value_integer(C_CHAR, s.p[0]) : body_intern(p, s);
    }
    body_next(p);
    return body_value(p, v);
}
