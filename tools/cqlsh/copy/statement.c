#include "tools/cqlsh/copy/statement.h"

#include "tools/cqlsh/parse/lex.h"

typedef struct parser {
    bytes text;
    size_t at;
    lex_token next;
    bool more;
    arena *a;
} parser;

static void advance(parser *p)
{
    p->more = lex_next_word(p->text, &p->at, &p->next);
}

static bool accept(parser *p, const char *word)
{
    bool there = p->more && lex_is(&p->next, word);
    if (there)
        advance(p);
    return there;
}

static int wrong(const parser *p, err_info *e)
{
    if (!p->more || lex_is(&p->next, ";"))
        return err_set(e, ERR_SYNTAX, "Improper COPY command.");
    return err_set(e, ERR_SYNTAX, "Improper COPY command (problem at '%.*s').", (int)p->next.text.n,
                   (const char *)p->next.text.p);
}

static int take_name(parser *p, const char **ret, err_info *e)
{
    if (!p->more || (p->next.kind != LEX_WORD && p->next.kind != LEX_NAME))
        return wrong(p, e);
    char *name = lex_unquote(&p->next, p->a);
    for (char *c = name; p->next.kind == LEX_WORD && *c; c++)
        *c = *c >= 'A' && *c <= 'Z' ? (char)(*c | 32) : *c;
    *ret = name;
    advance(p);
    return 0;
}

static int take_table(parser *p, copy_statement *s, err_info *e)
{
    int r = take_name(p, &s->table, e);
    if (r < 0 || !accept(p, "."))
        return r;
    s->keyspace = s->table;
    return take_name(p, &s->table, e);
}

static int take_columns(parser *p, copy_statement *s, err_info *e)
{
    if (!accept(p, "("))
        return 0;
    do {
        s->columns = arena_grow(p->a, s->columns, s->n_columns, sizeof *s->columns);
        int r = take_name(p, &s->columns[s->n_columns], e);
        if (r < 0)
            return r;
        s->n_columns++;
    } while (accept(p, ","));
    return accept(p, ")") ? 0 : wrong(p, e);
}

static int take_file(parser *p, copy_statement *s, err_info *e)
{
    s->from = accept(p, "FROM");
    if (!s->from && !accept(p, "TO"))
        return wrong(p, e);
    if (accept(p, s->from ? "STDIN" : "STDOUT"))
        return 0;
    if (!p->more || p->next.kind != LEX_STRING)
        return wrong(p, e);
    s->file = lex_unquote(&p->next, p->a);
    advance(p);
    return 0;
}

/* A string or a word; numbers may have a sign and a point. */
static int take_value(parser *p, const char **ret, err_info *e)
{
    if (!p->more || lex_is(&p->next, ";"))
        return wrong(p, e);
    if (p->next.kind != LEX_SYMBOL && p->next.kind != LEX_WORD) {
        *ret = lex_unquote(&p->next, p->a);
        advance(p);
        return 0;
    }
    const uint8_t *start = p->next.text.p, *end = start;
    while (p->more && p->next.text.p == end && !lex_is(&p->next, ";") &&
           (p->next.kind == LEX_WORD || p->next.kind == LEX_SYMBOL)) {
        end = p->next.text.p + p->next.text.n;
        advance(p);
    }
    *ret = arena_str(p->a, bytes_of(start, (size_t)(end - start)));
    return 0;
}

static int take_options(parser *p, copy_statement *s, err_info *e)
{
    if (!accept(p, "WITH"))
        return 0;
    do {
        s->options = arena_grow(p->a, s->options, s->n_options, sizeof *s->options);
        copy_option *o = &s->options[s->n_options];
        int r = take_name(p, &o->name, e);
        if (r == 0 && !accept(p, "="))
            r = wrong(p, e);
        if (r == 0)
            r = take_value(p, &o->value, e);
        if (r < 0)
            return r;
        s->n_options++;
    } while (accept(p, "AND"));
    return 0;
}

int copy_parse(bytes text, arena *a, copy_statement *ret, err_info *e)
{
    parser p = {.text = text, .a = a};
    *ret = (copy_statement){0};
    advance(&p);
    advance(&p); /* COPY */
    int r = take_table(&p, ret, e);
    if (r == 0)
        r = take_columns(&p, ret, e);
    if (r == 0)
        r = take_file(&p, ret, e);
    if (r == 0)
        r = take_options(&p, ret, e);
    accept(&p, ";");
    return r == 0 && p.more ? wrong(&p, e) : r;
}
