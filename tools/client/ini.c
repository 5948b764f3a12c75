#include "tools/client/ini.h"

#include <strings.h>

/* Length of the blank at p: one of ASCII, or the no-break space of web pages. 0: none is there. */
static size_t blank(const uint8_t *p, size_t n)
{
    return n == 0 ? 0 : strchr(" \t\r", *p) ? 1 : n > 1 && memcmp(p, "\xc2\xa0", 2) == 0 ? 2 : 0;
}

static bytes trim(bytes s)
{
    size_t n;
    while ((n = blank(s.p, s.n)))
        s = bytes_of(s.p + n, s.n - n);
    while (s.n &&
           ((n = blank(s.p + s.n - 1, 1)) || (s.n > 1 && (n = blank(s.p + s.n - 2, 2)) == 2)))
        s.n -= n;
    return s;
}

typedef struct parser {
    arena *a;
    ini *to;
    const char *section;
    size_t indent; /* of the last key */
    bool open;     /* its value may go on */
    bool is_flat;
    unsigned line;
} parser;

/* Reports a syntax error. It does not quote the line, which may hold a password. */
static int wrong(const parser *p, const char *what, err_info *e)
{
    return err_set(e, ERR_INVALID, "%s:%u: %s", p->to->path, p->line, what);
}

bool ini_is_verbatim(const char *key)
{
    return !strcasecmp(key, "username") || !strcasecmp(key, "password");
}

static int read_section(parser *p, bytes line, err_info *e)
{
    const uint8_t *end = memchr(line.p, ']', line.n);
    if (!end)
        return wrong(p, "a section lacks its ]", e);
    p->section = arena_str(p->a, bytes_of(line.p + 1, (size_t)(end - line.p) - 1));
    p->open = false;
    return 0;
}

static bytes without_comment(bytes value)
{
    for (size_t i = 1; i < value.n; i++) {
        if ((value.p[i] == '#' || value.p[i] == ';') && blank(value.p + i - 1, 1))
            return trim(bytes_of(value.p, i));
    }
    return value;
}

static int read_key(parser *p, bytes line, err_info *e)
{
    size_t n = 0;
    while (n < line.n && line.p[n] != '=' && line.p[n] != ':')
        n++;
    if (n == line.n)
        return wrong(p, p->is_flat ? "expected key = value" : "neither a [section] nor key = value",
                     e);
    if (!p->section)
        return wrong(p, "a key before the first [section]", e);
    p->to->entries = arena_grow(p->a, p->to->entries, p->to->n, sizeof *p->to->entries);
    const char *key = arena_str(p->a, trim(bytes_of(line.p, n)));
    bytes value = trim(bytes_of(line.p + n + 1, line.n - n - 1));
    p->to->entries[p->to->n++] = (ini_entry){
        p->section, key, arena_str(p->a, ini_is_verbatim(key) ? value : without_comment(value)),
        p->line};
    p->open = !p->is_flat;
    return 0;
}

static int read_line(parser *p, bytes line, err_info *e)
{
    size_t indent = 0;
    while (indent < line.n && strchr(" \t", line.p[indent]))
        indent++;
    line = trim(line);
    if (line.n == 0 || line.p[0] == '#' || line.p[0] == ';')
        return 0;
    if (p->open && indent > p->indent) {
        ini_entry *last = &p->to->entries[p->to->n - 1];
        last->value = arena_printf(p->a, "%s\n%s", last->value, arena_str(p->a, line));
        return 0;
    }
    p->indent = indent;
    return line.p[0] == '[' ? read_section(p, line, e) : read_key(p, line, e);
}

/* Reads each line of the text into p.to. */
static int parse(parser p, bytes text, const char *path, err_info *e)
{
    int r = 0;
    *p.to = (ini){.path = path};
    while (text.n && r == 0) {
        const uint8_t *end = memchr(text.p, '\n', text.n);
        size_t n = end ? (size_t)(end - text.p) : text.n;
        p.line++;
        r = read_line(&p, bytes_of(text.p, n), e);
        n += end != NULL;
        text = bytes_of(text.p + n, text.n - n);
    }
    return r;
}

int ini_parse(bytes text, const char *path, arena *a, ini *ret, err_info *e)
{
    return parse((parser){.a = a, .to = ret}, text, path, e);
}

int ini_parse_flat(bytes text, const char *path, arena *a, ini *ret, err_info *e)
{
    return parse((parser){.a = a, .to = ret, .section = "", .is_flat = true}, text, path, e);
}

const char *ini_find(const ini *f, const char *section, const char *key)
{
    const char *value = NULL;
    for (uint32_t i = 0; i < f->n; i++)
        if (!strcmp(f->entries[i].section, section) && !strcasecmp(f->entries[i].key, key))
            value = f->entries[i].value;
    return value;
}
