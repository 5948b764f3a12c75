/* parse.c: cql_parse(): tokens to the grammar, errors to sentences.
 *
 * The sentences are those of the parser generator that Cassandra uses, because clients' tests and
 * users' eyes know them: "line 1:9 mismatched input 'FRO' expecting K_FROM (SELECT * [FRO]...)".
 */
#include "base/must.h"
#include "base/text.h"
#include "cql/parse/parser.h"
#include "grammar.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/param.h>

enum {
    PIECE_BYTES = 4096, /* of the text are copied and parsed between checkpoints */
    QUOTED_MAX = 1000,  /* bytes of a token in a message: no error text is longer */
};

static void checkpoint(parser *p, size_t needed)
{
    if (p->pacer && !p->stopped)
        p->stopped = p->pacer->checkpoint(p->pacer->arg, needed);
    p->failed |= p->stopped != 0;
}

/* ---- errors ---- */

static void advance(bytes over, int *line, int *column)
{
    for (size_t i = 0; i < over.n; i++) {
        if (over.p[i] == '\n') {
            ++*line;
            *column = 0;
        } else if ((over.p[i] & 0xc0) != 0x80) {
            ++*column;
        }
    }
}

void parser_locate(bytes text, const uint8_t *at, int *ret_line, int *ret_column)
{
    *ret_line = 1;
    *ret_column = 0;
    advance(bytes_of(text.p, (size_t)(at - text.p)), ret_line, ret_column);
}

/* at null: the end of the text. */
void parser_fail(parser *p, bytes at, const char *fmt, ...)
{
    if (p->failed)
        return;
    p->failed = true;
    int line = at.p ? 1 : 0, column = at.p ? 0 : -1;
    for (size_t i = 0, n = at.p ? (size_t)(at.p - p->text.p) : 0; i < n; i += PIECE_BYTES) {
        if (i)
            checkpoint(p, 0);
        advance(bytes_of(p->text.p + i, MIN(n - i, PIECE_BYTES)), &line, &column);
    }
    if (p->stopped)
        return;
    va_list ap;
    va_start(ap, fmt);
    const char *sentence = arena_vprintf(p->arena, fmt, ap);
    va_end(ap);
    err_set(p->error, ERR_SYNTAX, "line %d:%d %s", line, column, sentence);
}

const char *parser_token_text(parser *p, bytes token)
{
    uint8_t first = token.p[0];
    if (token.n >= 2 && (first == '\'' || first == '"' || (first == '$' && token.n >= 4)))
        token = parser_string(p, token);
    return arena_str(p->arena, bytes_of(token.p, MIN(token.n, QUOTED_MAX)));
}

/* The start of what is shown before a token: ten tokens, blanks between them counted. */
static const uint8_t *snippet_start(parser *p, const uint8_t *at)
{
    enum { SHOWN = 10 };
    const uint8_t *starts[SHOWN], *end = p->text.p;
    lexer lx = {p->text.p, p->lexer.end, false};
    bytes token = {0};
    size_t n = 0;
    for (size_t i = 1; lexer_next(&lx, &token) > 0 && token.p < at; i++) {
        if (i % 4096 == 0)
            checkpoint(p, 0);
        if (token.p > end)
            starts[n++ % SHOWN] = end;
        starts[n++ % SHOWN] = token.p;
        end = token.p + token.n;
    }
    if (at > end)
        starts[n++ % SHOWN] = end;
    return n > SHOWN ? starts[n % SHOWN] : p->text.p;
}

const char *parser_snippet(parser *p, bytes at)
{
    if (!at.p)
        return "";
    const uint8_t *start = snippet_start(p, at.p), *end = at.p + at.n;
    char *snippet =
        arena_printf(p->arena, " (%s%.*s[%.*s]%s)", start > p->text.p ? "..." : "",
                     (int)MIN((size_t)(at.p - start), QUOTED_MAX), start,
                     (int)MIN(at.n, QUOTED_MAX), at.p, end < p->text.p + p->text.n ? "..." : "");
    char *to = snippet; /* on one line */
    for (const char *c = snippet; *c; c++)
        if (*c != '\n')
            *to++ = *c;
    *to = 0;
    return snippet;
}

void parser_no_alternative(parser *p, bytes at, bool at_end)
{
    parser_fail(p, at, "no viable alternative at input '%s'%s",
                at_end ? "<EOF>" : parser_token_text(p, at), at_end ? "" : parser_snippet(p, at));
}

void parser_refuse(parser *p, const char *reason)
{
    if (!p->failed)
        p->stopped = err_set(p->error, ERR_NOT_SUPPORTED, "%s", reason);
    p->failed = true;
}

void parser_ignore(parser *p, const char *warning)
{
    ast_statement *s = p->statement;
    s->ignored = arena_grow(p->arena, (void *)s->ignored, s->n_ignored, sizeof *s->ignored);
    s->ignored[s->n_ignored++] = warning;
}

bool parser_expect(parser *p, ast_ident name, const char *word)
{
    bool found = bytes_eq_str(name.name, word);
    if (!found)
        parser_no_alternative(p, name.raw, false);
    return found;
}

const char *parser_token_name(int token)
{
#define R(name) [TK_##name] = "K_" #name,
#define X(name) R(name)
    static const char *const names[] = {
        [0] = "EOF",
#include "cql/parse/tokens.def"
        [TK_IDENT] = "IDENT",
        [TK_QUOTED] = "QUOTED_NAME",
        [TK_STRING] = "STRING_LITERAL",
        [TK_INTEGER] = "INTEGER",
        [TK_FLOAT] = "FLOAT",
        [TK_BLOB] = "HEXNUMBER",
        [TK_UUID] = "UUID",
        [TK_DURATION] = "DURATION",
        [TK_DURATION_WORD] = "DURATION",
        [TK_TTL_FN] = "K_TTL",
        [TK_EXPR] = "'expr('",
        [TK_LP] = "'('",
        [TK_RP] = "')'",
        [TK_LB] = "'['",
        [TK_RB] = "']'",
        [TK_LC] = "'{'",
        [TK_RC] = "'}'",
        [TK_COMMA] = "','",
        [TK_SEMI] = "';'",
        [TK_COLON] = "':'",
        [TK_DOT] = "'.'",
        [TK_RANGE] = "RANGE",
        [TK_QMARK] = "QMARK",
        [TK_EQ] = "'='",
        [TK_NE] = "'!='",
        [TK_LT] = "'<'",
        [TK_LE] = "'<='",
        [TK_GT] = "'>'",
        [TK_GE] = "'>='",
        [TK_PLUS] = "'+'",
        [TK_MINUS] = "'-'",
        [TK_STAR] = "'*'",
        [TK_SLASH] = "'/'",
        [TK_PERCENT] = "'%'",
        [TK_PLUSEQ] = "'+='",
        [TK_MINUSEQ] = "'-='",
    };
#undef X
#undef R
    size_t count = sizeof names / sizeof names[0];
    return token >= 0 && (size_t)token < count ? names[token] : NULL;
}

static bool is_unreserved(int token)
{
#define R(name)
#define X(name) [TK_##name] = true,
    static const bool unreserved[] = {
#include "cql/parse/tokens.def"
    };
#undef X
#undef R
    return token > 0 && (size_t)token < sizeof unreserved && unreserved[token];
}

/* Types of one word are keywords in Cassandra's grammar: as a property's value they may stand. */
static bool is_native_type(bytes word)
{
    static const char *const types[] = {
        "ascii",    "bigint", "blob",     "boolean", "decimal", "double", "duration", "float",
        "inet",     "int",    "smallint", "text",    "tinyint", "uuid",   "varchar",  "varint",
        "timeuuid", "date",   "time",     "map",     "frozen",  "tuple"};
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        if (bytes_eq_str(word, types[i]))
            return true;
    }
    return false;
}

const ast_term *parser_keyword_value(parser *p, bytes token)
{
    ast_ident word = parser_ident(p, token);
    if (!is_unreserved(lexer_classify(token)) && !is_native_type(word.name))
        parser_no_alternative(p, token, false);
    ast_term *t = arena_new(p->arena, ast_term);
    *t = (ast_term){.kind = AST_STRING, .depth = 1, .value = word.name, .raw = token};
    return t;
}

/* A name needs quotes in CQL: not a lower case word, or a reserved one. */
static bool needs_quotes(bytes name)
{
    for (size_t i = 0; i < name.n; i++) {
        uint8_t c = name.p[i];
        bool letter = c >= 'a' && c <= 'z';
        if (!letter && (i == 0 || !(c == '_' || (c >= '0' && c <= '9'))))
            return true;
    }
    int token = lexer_classify(name);
    return name.n == 0 || (token != TK_IDENT && !is_unreserved(token));
}

const char *ast_ident_text(bytes name, arena *a)
{
    if (!needs_quotes(name))
        return arena_str(a, name);
    buf quoted = {0};
    text_put_quoted(&quoted, name, '"');
    return buf_finish_str(&quoted, a);
}

/* ---- tokens ---- */

/* The text is copied a piece at a time, so there are checkpoints within a long token, too. */
static bool copy_more(lexer *lx)
{
    parser *p = container_of(lx, parser, lexer);
    size_t at = (size_t)(lx->end - p->text.p), n = MIN(p->text.n - at, PIECE_BYTES);
    if (at && n)
        checkpoint(p, 0);
    if (!n || p->stopped)
        return false;
    uint8_t *end = put_bytes((uint8_t *)lx->end, bytes_of(p->source + at, n));
    *end = 0;
    lx->end = end;
    return true;
}

/* Whether the last tokens are a native type in parentheses that are not those of a call. */
static bool follows_type_hint(const parser *p)
{
    unsigned n = p->n_tokens;
    if (p->recent[(n - 1) % 4].token != TK_RP || p->recent[(n - 3) % 4].token != TK_LP)
        return false;
    int before = p->recent[n % 4].token;
    bool call = before == TK_IDENT || before == TK_QUOTED || before == TK_TOKEN ||
                (is_unreserved(before) && before != TK_JSON && before != TK_DISTINCT);
    bytes word = p->recent[(n - 2) % 4].text;
    uint8_t name[16];
    if (call || word.n > sizeof name)
        return false;
    for (size_t i = 0; i < word.n; i++)
        name[i] = (uint8_t)tolower(word.p[i]);
    word = bytes_of(name, word.n);
    return is_native_type(word) || bytes_eq_str(word, "timestamp") || bytes_eq_str(word, "counter");
}

static int checked_next(parser *p, bytes *ret_text)
{
    if (follows_type_hint(p))
        p->lexer.after_operand = false; /* in `(int) -1` the sign belongs to the number */
    int token = lexer_next_growing(&p->lexer, copy_more, ret_text);
    p->recent[p->n_tokens % 4].token = token;
    p->recent[p->n_tokens++ % 4].text = *ret_text;
    if (token >= 0)
        return token;
    if (token == LEX_BAD_CHARACTER) {
        parser_fail(p, *ret_text, "no viable alternative at character '%s'",
                    arena_str(p->arena, *ret_text));
    } else if (*ret_text->p == '/') {
        parser_no_alternative(p, *ret_text, false);
    } else {
        const char *quote = *ret_text->p == '$' ? "$$" : *ret_text->p == '"' ? "\"" : "'";
        parser_fail(p, bytes_of(p->text.p + p->text.n, 0),
                    "mismatched character '<EOF>' expecting '%s'", quote);
    }
    return -1;
}

static int peek_token(parser *p)
{
    if (!p->has_ahead) {
        p->ahead_token = checked_next(p, &p->ahead_text);
        p->has_ahead = true;
    }
    return p->ahead_token;
}

static bool is_comparison(int token)
{
    return token == TK_EQ || token == TK_NE || token == TK_LT || token == TK_LE || token == TK_GT ||
           token == TK_GE || token == TK_IN || token == TK_LB || token == TK_DOT;
}

static bool is_name(int token)
{
    return token == TK_IDENT || token == TK_QUOTED || token == TK_DURATION_WORD ||
           is_unreserved(token);
}

/* These words are names or keywords by what follows them. */
static int settle_token(parser *p, int token)
{
    switch (token) {
    case TK_AS: /* `(a) AS x` has an alias; `(int) as` and `(int) as AS x` select a column */
        return p->last_token == TK_RP && peek_token(p) != TK_AS && is_name(peek_token(p))
                   ? TK_AS_KEYWORD
                   : token;
    case TK_COUNT:
    case TK_WRITETIME:
    case TK_MAXWRITETIME:
    case TK_CAST:
    case TK_KEYS:
        return peek_token(p) == TK_LP ? token : TK_IDENT;
    case TK_TTL:
        return peek_token(p) == TK_LP ? TK_TTL_FN : token;
    case TK_COMPACT:
        return peek_token(p) == TK_STORAGE ? token : TK_IDENT;
    case TK_CLUSTERING:
        return peek_token(p) == TK_ORDER ? token : TK_IDENT;
    case TK_UNMASK:
    case TK_SELECT_MASKED: /* GRANT unmask TO r names a role */
        return peek_token(p) == TK_TO || peek_token(p) == TK_FROM ? TK_IDENT : token;
    case TK_EXISTS:
        return is_comparison(peek_token(p)) ? TK_IDENT : token;
    case TK_JSON:
    case TK_DISTINCT:
        switch (peek_token(p)) {
        case TK_FROM:
        case TK_AS:
        case TK_COMMA:
        case TK_DOT:
        case TK_PLUS:
        case TK_SLASH:
        case TK_PERCENT:
        case TK_RP:
        case TK_EQ:
        case 0:
            return TK_IDENT;
        default:
            return token;
        }
    default:
        return token;
    }
}

/* The lexer takes these words for names, so they need no care where a name is meant. They are
 * keywords only after one of the listed tokens, and only if the grammar can take them there. */
static int contextual_keyword(int before, bytes word)
{
#define WORD(name)                                                                                 \
    if (bytes_eq_str_nocase(word, #name))                                                          \
    return TK_##name
    switch (before) {
    case 0:
        WORD(COMMENT);
        WORD(SECURITY);
        WORD(ATTACH);
        WORD(DETACH);
        WORD(RESTRICT);
        return bytes_eq_str_nocase(word, "unrestrict") ? TK_RESTRICT : TK_IDENT;
    case TK_CREATE:
    case TK_ALTER:
    case TK_DROP:
    case TK_ATTACH:
    case TK_DETACH:
        WORD(SEARCH);
        WORD(SERVICE);
        WORD(SERVICE_LEVEL);
        break;
    case TK_ON:
        WORD(COLUMN);
        WORD(FIELD);
        break;
    case TK_WITH:
    case TK_AND:
        WORD(EDGE);
        WORD(VERTEX);
        break;
    case TK_SECURITY:
    case TK_EDGE:
    case TK_VERTEX:
        WORD(LABEL);
        break;
    case TK_LABEL:
        WORD(FOR);
        break;
    case TK_SERVICE:
        WORD(LEVEL);
        WORD(LEVELS);
        break;
    case TK_LIST:
    case TK_ALL:
    case TK_ATTACHED:
    case TK_EFFECTIVE:
        WORD(SUPERUSERS);
        WORD(ATTACHED);
        WORD(EFFECTIVE);
        WORD(SERVICE);
        WORD(SERVICE_LEVEL);
        WORD(SERVICE_LEVELS);
        __attribute__((fallthrough)); /* each may also name a type */
    default:                          /* these follow a type or a term */
        WORD(DETERMINISTIC);
        WORD(MONOTONIC);
        WORD(REDUCEFUNC);
    }
    return TK_IDENT;
#undef WORD
}

int parser_next(parser *p, bytes *ret_text)
{
    int token;
    if (p->has_ahead) {
        token = p->ahead_token;
        *ret_text = p->ahead_text;
        p->has_ahead = false;
    } else {
        token = checked_next(p, ret_text);
    }
    if (token == TK_IDENT)
        token = contextual_keyword(p->last_token, *ret_text);
    else if (is_unreserved(token))
        token = settle_token(p, token);
    else if (token == TK_COLON && p->last_token == TK_RP && !p->open_braces)
        token = TK_MARKER_COLON; /* `(int) :x`; but `{(a): x}` is a map */
    p->open_braces += (token == TK_LC) - (token == TK_RC);
    p->last_token = token;
    return token;
}

/* ---- entry ---- */

/* Makes room for the text and the NUL that the lexer wants. */
static void begin_text(parser *p, bytes text)
{
    if (text.n > PIECE_BYTES)
        checkpoint(p, text.n);
    if (p->failed)
        return;
    uint8_t *kept = arena_alloc(p->arena, text.n + 1);
    *kept = 0;
    p->source = text.p;
    p->text = bytes_of(kept, text.n);
    p->lexer = (lexer){kept, kept, false};
}

int cql_parse_paced(bytes text, const parse_pacer *pacer, arena *a, const ast_statement **ret,
                    err_info *e)
{
    ast_statement *statement = arena_new(a, ast_statement);
    parser p = {.arena = a, .error = e, .statement = statement, .pacer = pacer};
    begin_text(&p, text);
    if (!p.failed)
        parser_run(&p);
    if (p.failed)
        return p.stopped ? p.stopped : ERR_SYNTAX;
    statement->text = p.text;
    statement->marker_count = p.markers.n;
    statement->marker_names = p.markers.at;
    *ret = statement;
    return 0;
}

int cql_parse(bytes text, arena *a, const ast_statement **ret, err_info *e)
{
    /* Does not suspend: it has no pacer. */
    return cql_parse_paced(text, NULL, a, ret, e);
}

/* ---- questions about statements ---- */

const char *ast_keyspace_of(const ast_name *name, const char *otherwise, arena *a)
{
    return name->keyspace.p ? arena_str(a, name->keyspace) : otherwise;
}

bool ast_statement_is_ddl(const ast_statement *s)
{
#define X(kind, member, type, ddl, text) [kind] = ddl,
    static const bool is_ddl[] = {AST_STATEMENTS(X)};
#undef X
    return is_ddl[s->kind];
}

const char *ast_statement_name(const ast_statement *s)
{
#define X(kind, member, type, ddl, text) [kind] = text,
    static const char *const names[] = {AST_STATEMENTS(X)};
#undef X
    return names[s->kind];
}

bool ast_statement_is_conditional(const ast_statement *s)
{
    switch (s->kind) {
    case AST_INSERT:
        return s->insert->if_not_exists;
    case AST_UPDATE:
        return s->update->if_exists || s->update->conditions.n;
    case AST_DELETE:
        return s->delete->if_exists || s->delete->conditions.n;
    case AST_BATCH:
        for (uint32_t i = 0; i < s->batch->statements.n; i++) {
            if (ast_statement_is_conditional(s->batch->statements.at[i]))
                return true;
        }
        return false;
    default:
        return false;
    }
}

void ast_place(const ast_statement *s, bytes raw, int *ret_line, int *ret_column)
{
    parser_locate(s->text, raw.p, ret_line, ret_column);
}
