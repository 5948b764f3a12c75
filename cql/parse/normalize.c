#include "cql/parse/normalize.h"

#include "base/buf.h"
#include "cql/parse/lexer.h"
#include "grammar.h"

enum { TOKENS_MAX = 100000 }; /* bounds the time, because this does not yield */

typedef struct normalizer {
    lexer lexer;
    unsigned tokens_left;
    int before; /* the kind of the last token */
    buf out;
} normalizer;

static bool is_value(int kind, int before)
{
    switch (kind) {
    case TK_STRING:
    case TK_INTEGER:
    case TK_FLOAT:
    case TK_BLOB:
    case TK_UUID:
    case TK_DURATION:
    case TK_DURATION_WORD:
    case TK_TRUE:
    case TK_FALSE:
    case TK_NAN:
    case TK_INFINITY:
    case TK_QMARK:
        return true;
    default:
        return kind == TK_NULL && before != TK_NOT && before != TK_IS;
    }
}

/* What replaces the list that this token opens; NULL: it opens none, or a subscript. */
static const char *list_text(int kind, int before)
{
    if (kind == TK_LB)
        return before == TK_IDENT || before == TK_QUOTED ? NULL : "[...]";
    return kind == TK_LC ? "{...}" : kind == TK_LP && before == TK_IN ? "(...)" : NULL;
}

/* Moves behind the list that has just opened, if it holds only values. */
static bool skip_values(normalizer *n)
{
    lexer ahead = n->lexer;
    bytes token;
    for (unsigned depth = 1; depth; n->tokens_left--) {
        if (!n->tokens_left)
            return true;
        int kind = lexer_next(&ahead, &token);
        if (kind == TK_LP || kind == TK_LB || kind == TK_LC)
            depth++;
        else if (kind == TK_RP || kind == TK_RB || kind == TK_RC)
            depth--;
        else if (!is_value(kind, 0) && kind != TK_COMMA && kind != TK_COLON && kind != TK_MINUS)
            return false;
    }
    n->lexer = ahead;
    return true;
}

/* False at the end of the text. */
static bool take_token(normalizer *n)
{
    const uint8_t *last_end = n->lexer.at;
    bytes token;
    int kind = lexer_next(&n->lexer, &token);
    if (kind <= 0)
        return false;
    n->tokens_left--;
    if (n->out.n && token.p != last_end && kind != TK_SEMI)
        buf_u8(&n->out, ' ');
    const char *list = list_text(kind, n->before);
    if (list && skip_values(n))
        token = bytes_str(list);
    else if (is_value(kind, n->before))
        token = BYTES_LIT("?");
    buf_put(&n->out, token.p, token.n < NORMALIZED_MAX ? token.n : NORMALIZED_MAX);
    n->before = kind;
    return true;
}

const char *cql_normalize(bytes text, arena *a)
{
    normalizer n = {{text.p, text.p + text.n, false}, TOKENS_MAX};
    bool more = true;
    while (more && n.tokens_left && n.out.n < NORMALIZED_MAX)
        more = take_token(&n);
    while (!more && n.out.n && n.out.p[n.out.n - 1] == ';')
        n.out.n--;
    if (more) {
        n.out.n = n.out.n < NORMALIZED_MAX ? n.out.n : NORMALIZED_MAX;
        buf_str(&n.out, " ...");
    }
    return buf_finish_str(&n.out, a);
}
