/* Java's tokens. */
#include <ctype.h>
#include <stdlib.h>

#include "base/unicode.h"
#include "cql/java/compiler/parser.h"

node *body_fail(body_parser *p, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    if (!p->failed)
        err_set(p->err, ERR_INVALID, "Java source compilation failed:\nLine %u: %s\n", p->now.line,
                arena_vprintf(p->arena, format, ap));
    va_end(ap);
    p->failed = true;
    p->now = (token){T_END, BYTES_EMPTY, "", p->now.line};
    return body_value(p, NIL);
}

void body_object(body_parser *p, const char *what)
{
    if (!p->stored)
        body_fail(p, "%s", what);
}

/* As UTF-8, except that NUL and all units above 127 take three bytes. */
static char *put_unit(char *out, unsigned unit)
{
    if (unit && unit < 0x80) {
        *out++ = (char)unit;
        return out;
    }
    *out++ = (char)(0xe0 | unit >> 12);
    *out++ = (char)(0x80 | (unit >> 6 & 0x3f));
    *out++ = (char)(0x80 | (unit & 0x3f));
    return out;
}

void body_open(body_parser *p, const char *source)
{
    char *out = arena_alloc(p->arena, strlen(source) + 1);
    p->now = (token){.after = out, .line = 1};
    while (*source) {
        bool escape = source[0] == '\\' && source[1] == 'u';
        const char *hex = escape ? source + 1 + strspn(source + 1, "u") : "";
        char digits[5] = "";
        strncpy(digits, hex, 4);
        if (strspn(digits, "0123456789abcdefABCDEF") == 4) {
            out = put_unit(out, (unsigned)strtoul(digits, NULL, 16));
            source = hex + 4;
            continue;
        }
        if (escape)
            body_object(p, "Invalid unicode escape");
        if (source[0] == '\\' && source[1] == '\\')
            *out++ = *source++;
        *out++ = *source++;
    }
    *out = 0;
    body_next(p);
}

/* NULL: a comment is not closed. */
static const char *skip_blanks(const char *at, unsigned *line)
{
    for (;;) {
        const char *end = at + strspn(at, " \t\f\r\n");
        if (at[0] == '/' && at[1] == '/') {
            end = at + strcspn(at, "\r\n");
        } else if (at[0] == '/' && at[1] == '*') {
            end = strstr(at + 2, "*/");
            if (!end)
                return NULL;
            end += 2;
        }
        if (end == at)
            return at;
        for (; at < end; at++)
            *line += *at == '\n';
    }
}

static size_t sign_length(const char *at)
{
    static const char *const signs[] = {">>>=", "<<=", ">>=", ">>>", "==", "!=", "<=", ">=",
                                        "&&",   "||",  "+=",  "-=",  "*=", "/=", "%=", "++",
                                        "--",   "<<",  ">>",  "&=",  "|=", "^=", "->", "::"};
    uint32_t character;
    for (size_t i = 0; i < ARRAY_LEN(signs); i++)
        if (*at == *signs[i] && strncmp(at, signs[i], strlen(signs[i])) == 0)
            return strlen(signs[i]);
    size_t n = unicode_next(bytes_of(at, strnlen(at, 4)), &character);
    return n ? n : 1;
}

static size_t quoted_length(const char *at)
{
    size_t n = 1;
    while (at[n] && at[n] != *at && at[n] != '\n' && at[n] != '\r')
        n += at[n] == '\\' && at[n + 1] ? 2 : 1;
    return at[n] == *at ? n + 1 : 0;
}

static bool is_name_part(char c)
{
    return isalnum((unsigned char)c) || c == '_' || c == '$';
}

static size_t number_length(const char *at)
{
    char exponent = at[0] == '0' && (at[1] | 0x20) == 'x' ? 'p' : 'e';
    size_t n = 1;
    while (is_name_part(at[n]) || at[n] == '.' ||
           ((at[n] == '-' || at[n] == '+') && (at[n - 1] | 0x20) == exponent))
        n++;
    return n;
}

void body_next(body_parser *p)
{
    token t = {.line = p->now.line};
    const char *at = skip_blanks(p->failed ? "" : p->now.after, &t.line);
    size_t n = 0;
    if (!at) {
        body_fail(p, "Unexpected end of comment");
        return;
    }
    if (isdigit((unsigned char)*at) || (*at == '.' && isdigit((unsigned char)at[1]))) {
        t.kind = T_NUMBER;
        n = number_length(at);
    } else if (is_name_part(*at)) {
        t.kind = T_NAME;
        while (is_name_part(at[n]))
            n++;
    } else if (*at == '"' || *at == '\'') {
        t.kind = *at == '"' ? T_STRING : T_CHAR;
        n = quoted_length(at);
    } else if (*at) {
        t.kind = T_SIGN;
        n = sign_length(at);
    }
    bool quoted = t.kind == T_STRING || t.kind == T_CHAR;
    t.text = quoted && n ? bytes_of(at + 1, n - 2) : bytes_of(at, n);
    t.after = at + n;
    p->now = t;
    if (quoted && !n)
        body_fail(p, "String literal is not properly closed by a quote");
}

bool body_is(const body_parser *p, const char *text)
{
    return !p->failed && (p->now.kind == T_SIGN || p->now.kind == T_NAME) &&
           *p->now.text.p == *text && bytes_eq_str(p->now.text, text);
}

bool body_take(body_parser *p, const char *text)
{
    bool there = body_is(p, text);
    if (there)
        body_next(p);
    return there;
}

const char *body_word(body_parser *p)
{
    return arena_str(p->arena, p->now.text);
}

void body_expect(body_parser *p, const char *text)
{
    if (!body_take(p, text))
        body_fail(p, "%s%sSyntax error, \"%s\" expected", body_word(p), p->now.text.n ? " " : "",
                  text);
}

bytes body_identifier(body_parser *p)
{
    static const char keywords[] =
        " _ abstract assert boolean break byte case catch char class const continue default do"
        " double else enum extends false final finally float for goto if implements import"
        " instanceof int interface long native new null package private protected public return"
        " short static strictfp super switch synchronized this throw throws transient true try"
        " void volatile while ";
    bytes name = p->now.text;
    if (p->now.kind != T_NAME ||
        (!p->stored && strstr(keywords, arena_printf(p->arena, " %s ", body_word(p)))))
        body_fail(p, "%s Syntax error, a name expected", body_word(p));
    body_next(p);
    return name;
}
