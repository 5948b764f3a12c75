/* parse.c: text to struct statement, one function for what may follow each command. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "proto/thrift/thrift.h"
#include "tools/cli/statement.h"

const char *const command_words[] = {
#define X(name, words, syntax, run) words,
    COMMANDS(X)
#undef X
};

typedef struct parser {
    arena *a;
    bytes text;
    size_t at;
    word word; /* the one to be read */
    unsigned depth;
    err_info *e;
} parser;

static void advance(parser *p)
{
    p->word = word_next(p->text, &p->at);
}

static int expected(parser *p, const char *what)
{
    size_t n = p->word.text.n;
    if (p->word.kind == WORD_OPEN)
        return err_set(p->e, ERR_SYNTAX, "Syntax error at position %zu: unterminated %s", p->at - n,
                       p->word.text.p[0] == '/' ? "comment" : "string");
    if (p->word.kind == WORD_END)
        return err_set(p->e, ERR_SYNTAX, "Syntax error at position %zu: %s expected at the end",
                       p->at, what);
    return err_set(p->e, ERR_SYNTAX, "Syntax error at position %zu: %s expected instead of '%.*s'",
                   p->at - n, what, (int)(n < 100 ? n : 100), (const char *)p->word.text.p);
}

static bool accept(parser *p, const char *text)
{
    bool is = word_is(p->word, text);
    if (is)
        advance(p);
    return is;
}

static int expect(parser *p, const char *text)
{
    char quoted[32];
    snprintf(quoted, sizeof quoted, "'%s'", text);
    return accept(p, text) ? 0 : expected(p, quoted);
}

static bool is_text(const parser *p)
{
    return p->word.kind == WORD_NAME || p->word.kind == WORD_STRING;
}

static int read_text(parser *p, const char *what, bytes *ret)
{
    if (!is_text(p))
        return expected(p, what);
    *ret = word_value(p->a, p->word);
    advance(p);
    return 0;
}

/* Names with dots between them, as they were written: 127.0.0.1, 0.5, org.apache.Class. */
static int read_dotted(parser *p, const char *what, bytes *ret)
{
    bool string = p->word.kind == WORD_STRING;
    const uint8_t *start = p->word.text.p;
    int r = read_text(p, what, ret);
    while (r == 0 && !string && accept(p, ".")) {
        ret->n = (size_t)(p->word.text.p + p->word.text.n - start);
        r = p->word.kind == WORD_NAME ? 0 : expected(p, what);
        advance(p);
    }
    return r;
}

static int read_integer(parser *p, int64_t least, int64_t most, int64_t *ret)
{
    bytes text = p->word.kind == WORD_NAME ? p->word.text : BYTES_EMPTY;
    const char *s = arena_str(p->a, text);
    char *end;
    errno = 0;
    long long n = strtoll(s, &end, 10);
    if (!*s || *end)
        return expected(p, "a number");
    if (errno || n < least || n > most)
        return err_set(p->e, ERR_SYNTAX, "%s is not a number from %lld to %lld", s,
                       (long long)least, (long long)most);
    *ret = n;
    advance(p);
    return 0;
}

static int read_i32(parser *p, int32_t least, int32_t *ret)
{
    int64_t n = 0;
    int r = read_integer(p, least, INT32_MAX, &n);
    *ret = (int32_t)n;
    return r;
}

static int read_term(parser *p, const char *what, term *ret)
{
    bool name = p->word.kind == WORD_NAME;
    *ret = (term){BYTES_NULL, BYTES_NULL};
    int r = read_dotted(p, what, &ret->text);
    if (r < 0 || !name || !accept(p, "("))
        return r;
    *ret = (term){ret->text, BYTES_EMPTY};
    if (is_text(p))
        r = read_dotted(p, what, &ret->text);
    return r < 0 ? r : expect(p, ")");
}

/* ---- attributes ---- */

static int read_tree(parser *p, tree *ret);

static int read_pairs(parser *p, tree *ret)
{
    tree_pair *pairs = NULL;
    int r = 0;
    ret->kind = TREE_PAIRS;
    do {
        pairs = arena_grow(p->a, pairs, ret->n, sizeof *pairs);
        tree_pair *pair = &pairs[ret->n++];
        r = read_text(p, "a name", &pair->name);
        if (r == 0)
            r = expect(p, ":");
        if (r == 0)
            r = read_tree(p, &pair->value);
    } while (r == 0 && accept(p, ","));
    ret->pairs = pairs;
    return r < 0 ? r : expect(p, "}");
}

static int read_items(parser *p, tree *ret)
{
    tree *items = NULL;
    int r = 0;
    ret->kind = TREE_LIST;
    while (r == 0 && !word_is(p->word, "]")) {
        items = arena_grow(p->a, items, ret->n, sizeof *items);
        r = word_is(p->word, "{") ? read_tree(p, &items[ret->n++]) : expected(p, "'{' or ']'");
        accept(p, ",");
    }
    ret->items = items;
    return r < 0 ? r : expect(p, "]");
}

/* Nothing that means something nests deeper than [{index_options : {}}]. */
static int read_tree(parser *p, tree *ret)
{
    enum { DEPTH_MAX = 8 };
    const uint8_t *start = p->word.text.p;
    int r;
    *ret = (tree){.kind = TREE_TEXT};
    if (p->depth == DEPTH_MAX)
        return err_set(p->e, ERR_SYNTAX, "Values are nested too deep");
    p->depth++;
    if (accept(p, "{"))
        r = read_pairs(p, ret);
    else if (accept(p, "["))
        r = read_items(p, ret);
    else
        r = read_dotted(p, "a value", &ret->text);
    if (ret->kind != TREE_TEXT)
        ret->text = bytes_of(start, (size_t)(p->word.text.p - start));
    p->depth--;
    return r;
}

static int definition(parser *p, statement *s)
{
    tree_pair *pairs = NULL;
    int r = read_text(p, "a name", &s->name);
    while (r == 0 && (accept(p, "with") || accept(p, "and"))) {
        pairs = arena_grow(p->a, pairs, s->n_attributes, sizeof *pairs);
        tree_pair *pair = &pairs[s->n_attributes++];
        r = read_text(p, "an attribute", &pair->name);
        if (r == 0)
            r = expect(p, "=");
        if (r == 0)
            r = read_tree(p, &pair->value);
    }
    s->attributes = pairs;
    return r;
}

/* ---- rows and columns ---- */

/* name[key][column], at least one of them. */
static int cell(parser *p, statement *s)
{
    int r = read_text(p, "a column family", &s->name);
    if (r == 0 && !word_is(p->word, "["))
        r = expected(p, "'['");
    while (r == 0 && accept(p, "[")) {
        if (s->n_path == PATH_MAX_TERMS)
            return err_set(p->e, ERR_SYNTAX, "Invalid row, super column, or column specification.");
        r = read_term(p, s->n_path ? "a column" : "a key", &s->path[s->n_path]);
        s->n_path++;
        if (r == 0)
            r = expect(p, "]");
    }
    return r;
}

static int read_operator(parser *p, int32_t *ret)
{
    bool greater = word_is(p->word, ">");
    if (accept(p, "=")) {
        *ret = THRIFT_INDEX_OPERATOR_EQ;
        return 0;
    }
    if (!accept(p, ">") && !accept(p, "<"))
        return expected(p, "'=', '<', '>', '<=' or '>='");
    if (accept(p, "="))
        *ret = greater ? THRIFT_INDEX_OPERATOR_GTE : THRIFT_INDEX_OPERATOR_LTE;
    else
        *ret = greater ? THRIFT_INDEX_OPERATOR_GT : THRIFT_INDEX_OPERATOR_LT;
    return 0;
}

static int read_conditions(parser *p, statement *s)
{
    condition *conditions = NULL;
    int r = 0;
    do {
        conditions = arena_grow(p->a, conditions, s->n_conditions, sizeof *conditions);
        condition *c = &conditions[s->n_conditions++];
        r = read_term(p, "a column", &c->column);
        if (r == 0)
            r = read_operator(p, &c->op);
        if (r == 0)
            r = read_term(p, "a value", &c->value);
    } while (r == 0 && accept(p, "and"));
    s->conditions = conditions;
    return r;
}

static int question(parser *p, statement *s)
{
    parser before = *p;
    int r = read_text(p, "a column family", &s->name);
    if (r == 0 && accept(p, "where")) {
        r = read_conditions(p, s);
    } else if (r == 0) {
        *p = before;
        r = cell(p, s);
        if (r == 0 && accept(p, "as"))
            r = read_dotted(p, "a type", &s->type);
    }
    return r == 0 && accept(p, "limit") ? read_i32(p, 1, &s->limit) : r;
}

static int assignment(parser *p, statement *s)
{
    int r = cell(p, s);
    if (r == 0)
        r = expect(p, "=");
    if (r == 0)
        r = read_term(p, "a value", &s->value);
    if (r < 0 || !accept(p, "with"))
        return r;
    r = expect(p, "ttl");
    if (r == 0)
        r = expect(p, "=");
    return r < 0 ? r : read_i32(p, 0, &s->ttl);
}

static int change(parser *p, statement *s)
{
    int r = cell(p, s);
    s->by = 1;
    return r == 0 && accept(p, "by") ? read_integer(p, -INT64_MAX, INT64_MAX, &s->by) : r;
}

static int read_range(parser *p, statement *s)
{
    int r = is_text(p) ? read_text(p, "a key", &s->from) : 0;
    if (r == 0 && (s->from.p || !word_is(p->word, "]")))
        r = expect(p, ":");
    if (r == 0 && is_text(p))
        r = read_text(p, "a key", &s->to);
    return r < 0 ? r : expect(p, "]");
}

static int range(parser *p, statement *s)
{
    int r = read_text(p, "a column family", &s->name);
    if (r == 0 && accept(p, "["))
        r = read_range(p, s);
    if (r == 0 && accept(p, "limit"))
        r = read_i32(p, 1, &s->limit);
    if (r == 0 && accept(p, "columns"))
        r = read_i32(p, 0, &s->columns);
    s->reversed = r == 0 && s->columns >= 0 && accept(p, "reversed");
    return r;
}

/* ---- all else ---- */

static int nothing(parser *p, statement *s)
{
    (void)p;
    (void)s;
    return 0;
}

static int name(parser *p, statement *s)
{
    return read_text(p, "a name", &s->name);
}

static int maybe_name(parser *p, statement *s)
{
    return is_text(p) ? name(p, s) : 0;
}

static int indexed(parser *p, statement *s)
{
    int r = expect(p, "on");
    if (r == 0)
        r = name(p, s);
    if (r == 0)
        r = expect(p, ".");
    return r < 0 ? r : read_text(p, "a column", &s->what);
}

static int assumption(parser *p, statement *s)
{
    int r = name(p, s);
    if (r == 0)
        r = read_text(p, "'keys', 'comparator', 'sub_comparator' or 'validator'", &s->what);
    if (r == 0)
        r = expect(p, "as");
    return r < 0 ? r : read_dotted(p, "a type", &s->type);
}

static int level(parser *p, statement *s)
{
    int r = expect(p, "as");
    return r < 0 ? r : read_text(p, "a level", &s->type);
}

static int credentials(parser *p, statement *s)
{
    int r = is_text(p) ? read_text(p, "a user", &s->user) : 0;
    return r == 0 && s->user.p ? read_text(p, "a password", &s->password) : r;
}

static int login(parser *p, statement *s)
{
    int r = name(p, s);
    return r < 0 ? r : credentials(p, s);
}

static int host(parser *p, statement *s)
{
    int64_t port = 0;
    int r = read_dotted(p, "a host", &s->name);
    if (r == 0)
        r = expect(p, "/");
    if (r == 0)
        r = read_integer(p, 1, 65535, &port);
    s->port = (int32_t)port;
    return r < 0 ? r : credentials(p, s);
}

/* Any words, with one blank between them: help is never refused. */
static int topic(parser *p, statement *s)
{
    buf words = {0};
    for (; p->word.kind != WORD_END && p->word.kind != WORD_OPEN; advance(p)) {
        buf_str(&words, words.n ? " " : "");
        buf_bytes(&words, p->word.text);
    }
    s->name = buf_finish(&words, p->a);
    return 0;
}

/* ---- commands ---- */

/* The words of a command, one by one; p is left where it was when they are not there. */
static bool accept_words(parser *p, const char *words)
{
    parser before = *p;
    while (*words) {
        size_t n = strcspn(words, " ");
        if (!accept(p, arena_str(p->a, bytes_of(words, n)))) {
            *p = before;
            return false;
        }
        words += n + (words[n] == ' ');
    }
    return true;
}

static int no_command(parser *p)
{
    int n = p->text.n < 100 ? (int)p->text.n : 100;
    return err_set(p->e, ERR_SYNTAX, "Command not found: `%.*s`. Type 'help;' or '?' for help.", n,
                   (const char *)p->text.p);
}

int statement_parse(bytes text, arena *a, statement *ret, err_info *e)
{
    static int (*const readers[])(parser *, statement *) = {
#define X(name, words, syntax, run) syntax,
        COMMANDS(X)
#undef X
    };
    parser p = {.a = a, .text = text, .e = e};
    command c = 0;
    *ret = (statement){.command = COMMAND_NONE, .limit = -1, .columns = -1, .ttl = -1};
    advance(&p);
    if (p.word.kind == WORD_END)
        return 0;
    while (c < COMMAND_NONE && !accept_words(&p, command_words[c]))
        c++;
    if (c == COMMAND_NONE)
        return p.word.kind == WORD_OPEN ? expected(&p, "") : no_command(&p);
    ret->command = c;
    int r = readers[c](&p, ret);
    return r == 0 && p.word.kind != WORD_END ? expected(&p, "the end") : r;
}

bool command_next(bytes words, command *at, command *ret)
{
    for (; *at < COMMAND_NONE; (*at)++) {
        const char *of = command_words[*at];
        if (strlen(of) >= words.n && !strncasecmp(of, (const char *)words.p, words.n)) {
            *ret = (*at)++;
            return true;
        }
    }
    return false;
}
