#include "cql/parse/passwords.h"

#include <ctype.h>
#include <strings.h>

#include "base/buf.h"
#include "base/nearest.h"
#include "cql/parse/ast.h"
#include "cql/parse/lexer.h"
#include "grammar.h"

#define MASKED_LITERAL "'" PASSWORD_MASK "'"
#define MASKED_COMMENT " /* " PASSWORD_MASK " */ "

/* ---- words, wherever they stand: in names, strings or comments ---- */

static bool starts_with(bytes text, const char *word)
{
    size_t n = strlen(word);
    return text.n >= n && strncasecmp((const char *)text.p, word, n) == 0;
}

/* The text from the first occurrence of a lower-case word on, in any case. Null: there is none. */
static bytes find_word(bytes text, const char *word)
{
    for (size_t i = 0; i < text.n; i++)
        if (tolower(text.p[i]) == *word && starts_with(bytes_from(text, i), word))
            return bytes_from(text, i);
    return BYTES_NULL;
}

/* Takes the next run of letters, digits and underscores off the text. Empty at the end. */
static bytes take_word(bytes *text)
{
    size_t from = 0;
    while (from < text->n && !isalnum(text->p[from]))
        from++;
    size_t to = from;
    while (to < text->n && (isalnum(text->p[to]) || text->p[to] == '_'))
        to++;
    bytes word = bytes_of(text->p + from, to - from);
    *text = bytes_from(*text, to);
    return word;
}

static bool is_mistyped_password(bytes word)
{
    char copy[sizeof "password" + 1] = "";
    if (word.n < strlen("password") - 1 || word.n >= sizeof copy)
        return false;
    memcpy(copy, word.p, word.n);
    nearest n = {.asked = copy};
    nearest_try(&n, "password");
    return n.words[0] && n.distances[0] <= 1;
}

static bool names_password(bytes word)
{
    return find_word(word, "passw").p || find_word(word, "salted_hash").p ||
           bytes_eq_str_nocase(word, "pwd") || is_mistyped_password(word);
}

static bool has_password_hash(bytes text)
{
    for (bytes at = text; (at = find_word(at, "$2")).n >= 4; at = bytes_from(at, 2))
        if (isalpha(at.p[2]) && at.p[3] == '$')
            return true;
    return find_word(text, "$6$").p;
}

/* The first test, which nearly all statements fail. It does not rely on quotes being balanced. */
static bool mentions_password(bytes text)
{
    bytes rest = text, before = BYTES_EMPTY;
    for (bytes word; (word = take_word(&rest)).n; before = word) {
        bool defines =
            bytes_eq_str_nocase(before, "create") || bytes_eq_str_nocase(before, "alter");
        if (names_password(word) || bytes_eq_str_nocase(word, "system_auth") ||
            (defines && (bytes_eq_str_nocase(word, "role") || bytes_eq_str_nocase(word, "user"))) ||
            (bytes_eq_str_nocase(before, "roles") && bytes_eq_str_nocase(word, "json")))
            return true;
    }
    return has_password_hash(text);
}

/* A string or quoted name with a password inside: JSON, or a statement within a statement. */
static bool encloses_password(bytes token)
{
    bytes rest = bytes_of(token.p, token.n - (*token.p == '$' ? 2 : 1)), word;
    while ((word = take_word(&rest)).n && !names_password(word)) {
    }
    for (size_t i = 0; i < rest.n; i++)
        if (strchr("=:'\"$", rest.p[i]))
            return true;
    return has_password_hash(token);
}

/* ---- tokens ---- */

/* Walks the tokens of a text and copies some of them. */
typedef struct scanner {
    lexer lexer;
    unsigned count; /* of tokens so far */
    int kind;       /* 0 at the end */
    int before[2];  /* kinds of the last token and of the one before it */
    bytes token;
    bytes gap; /* white space and comments before the token */
    buf out;
} scanner;

static scanner scanner_of(const char *text)
{
    const uint8_t *p = (const uint8_t *)text;
    return (scanner){.lexer = {p, p + strlen(text), false}, .token = bytes_of(p, 0)};
}

/* False at the end of the text, and where it stops being CQL. */
static bool scan(scanner *s)
{
    const uint8_t *from = s->token.p + s->token.n;
    s->before[1] = s->before[0];
    s->before[0] = s->kind;
    s->kind = lexer_next(&s->lexer, &s->token);
    s->gap = bytes_of(from, (size_t)((s->kind ? s->token.p : s->lexer.end) - from));
    s->count++;
    return s->kind > 0;
}

static int peek(const scanner *s)
{
    lexer ahead = s->lexer;
    bytes token;
    return lexer_next(&ahead, &token);
}

static bool has_comment(bytes gap)
{
    for (size_t i = 0; i < gap.n; i++)
        if (!isspace(gap.p[i]))
            return true;
    return false;
}

static void copy_gap(scanner *s, const char *for_comments)
{
    buf_bytes(&s->out, for_comments && has_comment(s->gap) ? bytes_str(for_comments) : s->gap);
}

static const char *scanner_finish(scanner *s, arena *a)
{
    return buf_finish_str(&s->out, a);
}

static bool is_literal(int kind)
{
    return kind == TK_STRING || kind == TK_INTEGER || kind == TK_FLOAT || kind == TK_BLOB ||
           kind == TK_UUID || kind == TK_DURATION || kind == TK_DURATION_WORD;
}

static bool is_quoted(int kind)
{
    return kind == TK_STRING || kind == TK_QUOTED;
}

static bool is_keyword(int kind)
{
#define R(name) [TK_##name] = true,
#define X(name) R(name)
    static const bool keywords[] = {
#include "cql/parse/tokens.def"
    };
#undef X
#undef R
    return kind > 0 && (size_t)kind < sizeof keywords && keywords[kind];
}

static bool precedes_role_name(int kind)
{
    return kind == TK_ROLE || kind == TK_USER || kind == TK_EXISTS;
}

/* ---- what kind of secret a statement holds ---- */

typedef enum secrecy {
    SECRET_NONE,
    SECRET_ENCLOSED, /* at most inside a string or a comment */
    SECRET_ROLE,     /* CREATE or ALTER of a role or user */
    SECRET_COLUMN,   /* a value for a column of passwords */
    SECRET_UNKNOWN,  /* the statement does not parse */
} secrecy;

/* CREATE ROLE and the like, also with a comment between the words or with the verb mistyped. */
static bool begins_role_statement(const char *text)
{
    scanner s = scanner_of(text);
    bool verb = scan(&s) && (s.kind == TK_CREATE || s.kind == TK_ALTER || s.kind == TK_IDENT);
    return verb && scan(&s) && (s.kind == TK_ROLE || s.kind == TK_USER);
}

static bool names_secret_column(const char *text, bool writes)
{
    scanner s = scanner_of(text);
    bool takes_values = writes, roles = false;
    while (scan(&s)) {
        bytes rest = s.token, name = s.kind == TK_STRING ? BYTES_EMPTY : take_word(&rest);
        takes_values |= s.kind == TK_WHERE;
        if (takes_values && names_password(name))
            return true;
        if (writes && (bytes_eq_str_nocase(name, "system_auth") || (roles && s.kind == TK_JSON)))
            return true;
        roles = bytes_eq_str_nocase(name, "roles");
    }
    return false;
}

static secrecy secrecy_of_parsed(const char *text, ast_kind kind)
{
    switch (kind) {
    case AST_CREATE_ROLE:
    case AST_ALTER_ROLE:
        return SECRET_ROLE;
    case AST_SELECT:
    case AST_INSERT:
    case AST_UPDATE:
    case AST_DELETE:
    case AST_BATCH:
    case AST_TRANSACTION:
        return names_secret_column(text, kind != AST_SELECT) ? SECRET_COLUMN : SECRET_ENCLOSED;
    default:
        return SECRET_ENCLOSED;
    }
}

static secrecy secrecy_of(const char *text)
{
    bytes all = bytes_str(text);
    if (!mentions_password(all) && !begins_role_statement(text))
        return SECRET_NONE;
    const ast_statement *ast;
    err_info ignored;
    arena a;
    arena_init(&a, 4096);
    secrecy kind = all.n <= REDACTED_PARSE_MAX && cql_parse(all, &a, &ast, &ignored) == 0
                       ? secrecy_of_parsed(text, ast->kind)
                       : SECRET_UNKNOWN;
    arena_done(&a);
    return kind;
}

/* ---- masking ---- */

/* Literals that say which role a statement is about, and where that role may log in. */
static bool describes_role(const scanner *s, secrecy kind, bool in_datacenters)
{
    if (kind == SECRET_ROLE)
        return in_datacenters || precedes_role_name(s->before[0]);
    return s->before[1] == TK_ROLE && s->before[0] == TK_EQ;
}

static const char *mask_parsed(const char *text, secrecy kind, arena *a)
{
    scanner s = scanner_of(text);
    bool all = kind != SECRET_ENCLOSED, in_datacenters = false;
    for (;;) {
        bool more = scan(&s);
        copy_gap(&s, all || mentions_password(s.gap) ? MASKED_COMMENT : NULL);
        if (!more)
            return scanner_finish(&s, a);
        if (s.kind == TK_LC || s.kind == TK_RC)
            in_datacenters =
                s.kind == TK_LC && (s.before[0] == TK_DATACENTERS || s.before[0] == TK_CIDRS);
        bool secret = (all && is_literal(s.kind) && !describes_role(&s, kind, in_datacenters)) ||
                      (is_quoted(s.kind) && encloses_password(s.token));
        buf_bytes(&s.out, secret ? BYTES_LIT(MASKED_LITERAL) : s.token);
    }
}

/* In a mistyped statement, any token may be the password or a part of it, and a comment may have
 * swallowed its opening quote. */
static bool is_harmless(const scanner *s)
{
    if (has_comment(s->gap))
        return false;
    if (s->before[0] == TK_PASSWORD || s->before[0] == TK_EQ)
        return s->kind == TK_EQ;
    if (is_keyword(s->kind))
        return true;
    if (s->count == 1 || (s->count == 2 && is_keyword(s->before[0])))
        return s->kind == TK_IDENT;
    bool is_name = (precedes_role_name(s->before[0]) || s->count == 3) && peek(s) == TK_WITH;
    return is_name && !memchr(s->token.p, ' ', s->token.n) &&
           !(is_quoted(s->kind) && encloses_password(s->token));
}

static const char *mask_mistyped(const char *text, arena *a)
{
    scanner s = scanner_of(text);
    while (scan(&s) && is_harmless(&s)) {
        buf_bytes(&s.out, s.gap);
        buf_bytes(&s.out, s.token);
    }
    copy_gap(&s, MASKED_COMMENT);
    if (s.kind != 0)
        buf_str(&s.out, MASKED_LITERAL);
    return scanner_finish(&s, a);
}

const char *without_passwords(const char *text, arena *a)
{
    secrecy kind = secrecy_of(text);
    return kind == SECRET_NONE      ? text
           : kind == SECRET_UNKNOWN ? mask_mistyped(text, a)
                                    : mask_parsed(text, kind, a);
}

bool may_hold_password(bytes text)
{
    if (text.n > REDACTED_PARSE_MAX || (text.n && memchr(text.p, 0, text.n)))
        return true;
    arena a;
    arena_init(&a, 4096);
    const char *copy = text.n ? arena_str(&a, text) : "";
    secrecy kind = secrecy_of(copy);
    bool may = kind == SECRET_ENCLOSED ? strcmp(mask_parsed(copy, kind, &a), copy) != 0
                                       : kind != SECRET_NONE;
    arena_done(&a);
    return may;
}

const char *without_literals(const char *text, arena *a)
{
    scanner s = scanner_of(text);
    while (scan(&s)) {
        bool value = is_literal(s.kind) || s.kind == TK_TRUE || s.kind == TK_FALSE;
        copy_gap(&s, " ");
        buf_bytes(&s.out, value ? BYTES_LIT("?") : s.token);
    }
    return scanner_finish(&s, a);
}
