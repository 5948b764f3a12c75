#include "tools/cli/word.h"

#include <ctype.h>

#include "base/unicode.h"

static bool starts(bytes text, size_t at, const char *with)
{
    size_t n = strlen(with);
    return text.n - at >= n && memcmp(text.p + at, with, n) == 0;
}

/* Length of the blank at `at`, 0: there is none. Texts from web pages have U+00A0, too. */
static size_t blank(bytes text, size_t at)
{
    return at < text.n && isspace(text.p[at]) ? 1 : starts(text, at, "\u00a0") ? 2 : 0;
}

/* Likewise of a quote: ', or the curved ones that word processors make of it. */
static size_t quote(bytes text, size_t at)
{
    bool curved = starts(text, at, "\u2018") || starts(text, at, "\u2019");
    return starts(text, at, "'") ? 1 : curved ? 3 : 0;
}

static bool is_name(bytes text, size_t at)
{
    uint8_t c = text.p[at];
    return isalnum(c) || c == '_' || c == '-' || (c >= 0x80 && !blank(text, at));
}

/* The place behind `end`, or the text's end and *ret_open. */
static size_t behind(bytes text, size_t at, const char *end, bool *ret_open)
{
    const uint8_t *found = memmem(text.p + at, text.n - at, end, strlen(end));
    *ret_open = !found;
    return found ? (size_t)(found - text.p) + strlen(end) : text.n;
}

/* Behind blanks and comments; *ret_open: within a comment that goes on. */
static size_t skip(bytes text, size_t at, bool *ret_open)
{
    *ret_open = false;
    while (at < text.n && !*ret_open) {
        size_t start = at;
        if (starts(text, at, "--")) {
            bool last;
            at = behind(text, at, "\n", &last);
        } else if (starts(text, at, "/*")) {
            at = behind(text, at + 2, "*/", ret_open);
        } else {
            at += blank(text, at);
        }
        if (*ret_open || at == start)
            return start;
    }
    return at;
}

/* A string ends with a quote as long as its first. */
static size_t string_end(bytes text, size_t at, bool *ret_open)
{
    size_t n = quote(text, at);
    for (at += n; at < text.n && quote(text, at) != n; at++)
        at += text.p[at] == '\\';
    *ret_open = at >= text.n;
    return *ret_open ? text.n : at + n;
}

word word_next(bytes text, size_t *at)
{
    bool open;
    size_t start = skip(text, *at, &open), end = start;
    word_kind kind = WORD_END;
    if (open) {
        kind = WORD_OPEN;
        end = text.n;
    } else if (quote(text, start)) {
        end = string_end(text, start, &open);
        kind = open ? WORD_OPEN : WORD_STRING;
    } else if (start < text.n && is_name(text, start)) {
        while (end < text.n && is_name(text, end))
            end++;
        kind = WORD_NAME;
    } else if (start < text.n) {
        end = start + 1;
        kind = WORD_SIGN;
    }
    *at = end;
    return (word){kind, bytes_of(text.p + start, end - start)};
}

bool word_is(word w, const char *text)
{
    return (w.kind == WORD_NAME || w.kind == WORD_SIGN) && bytes_eq_str_nocase(w.text, text);
}

/* ---- what a string means ---- */

/* A backslash before what needs none is dropped. */
static size_t put_escaped(buf *out, bytes s, size_t at)
{
    static const char names[] = "btnfr", meanings[] = "\b\t\n\f\r";
    uint32_t c;
    size_t n = unicode_unescape(bytes_from(s, at), &c);
    if (n)
        unicode_put(out, c);
    if (n || at + 1 == s.n)
        return n ? n : 1;
    const char *known = s.p[at + 1] ? strchr(names, s.p[at + 1]) : NULL;
    buf_u8(out, known ? (uint8_t)meanings[known - names] : s.p[at + 1]);
    return 2;
}

bytes word_value(arena *a, word w)
{
    if (w.kind != WORD_STRING)
        return w.text;
    buf out = {0};
    size_t n = quote(w.text, 0);
    bytes s = bytes_of(w.text.p + n, w.text.n - 2 * n);
    for (size_t at = 0; at < s.n;) {
        if (s.p[at] == '\\')
            at += put_escaped(&out, s, at);
        else
            buf_u8(&out, s.p[at++]);
    }
    return buf_finish(&out, a);
}

/* ---- statements ---- */

void script_done(script *s)
{
    buf_done(&s->text);
}

static void count_lines(script *s, size_t to)
{
    for (size_t i = s->from; i < to; i++)
        s->line += s->text.p[i] == '\n';
    s->from = to;
}

void script_feed(script *s, bytes text)
{
    buf_shift(&s->text, s->from);
    s->at -= s->from;
    s->from = 0;
    buf_bytes(&s->text, text);
}

void script_drop(script *s)
{
    count_lines(s, s->text.n);
    s->at = s->from;
    s->words = 0;
}

/* Its line is that of its first word. */
static script_statement cut(script *s, size_t to)
{
    bool open;
    count_lines(s, skip(bytes_of(s->text.p, to), s->from, &open));
    script_statement st = {bytes_of(s->text.p + s->from, to - s->from), s->line + 1};
    count_lines(s, to);
    return st;
}

bool script_next(script *s, script_statement *ret)
{
    bytes text = buf_view(&s->text);
    for (;;) {
        size_t at = s->at;
        word w = word_next(text, &at);
        if (w.kind == WORD_END || w.kind == WORD_OPEN)
            return false;
        s->at = at;
        bool help = s->words++ == 0 && word_is(w, "?");
        if (!help && !word_is(w, ";"))
            continue;
        *ret = cut(s, help ? at : at - 1);
        s->from = at;
        s->words = 0;
        if (ret->text.n)
            return true;
    }
}

bool script_rest(script *s, script_statement *ret)
{
    *ret = cut(s, s->text.n);
    script_drop(s);
    return ret->text.n > 0;
}
