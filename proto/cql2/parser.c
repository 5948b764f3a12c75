#include "proto/cql2/parser.h"

#include <errno.h>
#include <stdlib.h>

void cql2_fail(cql2_parser *p, const char *message)
{
    if (!p->failed)
        err_set(p->error, ERR_SYNTAX, "%s", message);
    p->failed = true;
}

/* A null token is the end of the text. */
void cql2_unexpected(cql2_parser *p, bytes token)
{
    int line = token.p ? 1 : 0;
    const uint8_t *start = p->text.p;
    for (const uint8_t *c = p->text.p; token.p && c < token.p; c++)
        if (*c == '\n') {
            line++;
            start = c + 1;
        }
    cql2_fail(p, arena_printf(p->arena, "line %d:%d no viable alternative at input '%s'", line,
                              token.p ? (int)(token.p - start) : -1,
                              token.p ? arena_str(p->arena, token) : "<EOF>"));
}

/* ---- values of tokens ---- */

bytes cql2_text(cql2_parser *p, bytes token)
{
    if (token.n < 2 || token.p[0] != '\'')
        return token;
    uint8_t *text = arena_alloc(p->arena, token.n);
    size_t n = 0;
    for (size_t i = 1; i + 1 < token.n; i++) {
        text[n++] = token.p[i];
        i += token.p[i] == '\''; /* a quote is written as two */
    }
    return bytes_of(text, n);
}

cql2_term cql2_term_of(cql2_parser *p, bytes token)
{
    return (cql2_term){cql2_text(p, token), -1};
}

cql2_term cql2_marker(cql2_parser *p)
{
    return (cql2_term){BYTES_LIT("?"), p->statement->n_markers++};
}

int64_t cql2_integer(cql2_parser *p, bytes token)
{
    errno = 0;
    long long n = strtoll(arena_str(p->arena, token), NULL, 10);
    if (errno)
        cql2_unexpected(p, token);
    return n;
}

consistency cql2_level(cql2_parser *p, bytes token)
{
    consistency level = CL_ONE;
    if (!consistency_from_name(arena_str(p->arena, token), &level))
        cql2_unexpected(p, token);
    return level;
}

cql2_assignment cql2_decrement(cql2_parser *p, cql2_term name, cql2_term base, bytes number)
{
    if (number.p[0] != '-')
        cql2_unexpected(p, number);
    return (cql2_assignment){name, base, {bytes_of(number.p + 1, number.n - 1), -1}, '-'};
}

cql2_write cql2_insert(cql2_parser *p, cql2_terms names, cql2_terms values)
{
    cql2_write w = {.keys = {names.at[0], {1, values.at}}};
    if (names.n != values.n)
        cql2_fail(p, "unmatched column names/values");
    else if (names.n == 1)
        cql2_fail(p, "an INSERT needs at least one column besides the key");
    if (p->failed)
        return w;
    w.set.n = names.n - 1;
    w.set.at = arena_array(p->arena, cql2_assignment, w.set.n);
    for (uint32_t i = 0; i < w.set.n; i++)
        w.set.at[i] = (cql2_assignment){names.at[i + 1], values.at[i + 1], values.at[i + 1], '='};
    return w;
}

int co_fn cql2_parse_paced(bytes text, const cql2_pacer *pacer, arena *a,
                           const cql2_statement **ret, err_info *e)
{
    uint8_t *copy = arena_alloc(a, text.n + 1); /* the lexer needs a trailing NUL */
    if (text.n)
        memcpy(copy, text.p, text.n);
    copy[text.n] = 0;
    cql2_parser p = {.arena = a,
                     .error = e,
                     .text = {copy, text.n},
                     .at = copy,
                     .pacer = pacer,
                     .statement = arena_new(a, cql2_statement)};
    cql2_run_grammar(&p);
    if (p.failed || p.stopped)
        return p.stopped ? p.stopped : ERR_SYNTAX;
    *ret = p.statement;
    return 0;
}

int cql2_parse(bytes text, arena *a, const cql2_statement **ret, err_info *e)
{
    /* Does not suspend: it has no pacer. */
    return cql2_parse_paced(text, NULL, a, ret, e);
}
