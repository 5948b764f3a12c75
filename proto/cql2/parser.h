/* parser.h: what grammar.y and parser.c share. */
#pragma once
#include "proto/cql2/tree.h"

typedef struct cql2_parser {
    arena *arena;
    err_info *error;
    bytes text; /* followed by a NUL that is not part of it */
    const uint8_t *at;
    cql2_statement *statement;
    bool failed;
    const cql2_pacer *pacer; /* or NULL */
    int stopped;             /* the error of its checkpoint, or 0 */
} cql2_parser;

/* Returns the next token's number, 0 at the end of the text, or -1 if no token begins at this
 * position (lexer.re). */
int cql2_next_token(cql2_parser *p, bytes *ret_text);
/* Feeds all tokens to the grammar (grammar.y). */
void co_fn cql2_run_grammar(cql2_parser *p);

/* Only the first failure is reported. */
void cql2_fail(cql2_parser *p, const char *message);
void cql2_unexpected(cql2_parser *p, bytes token);

/* ---- values of tokens ---- */
bytes cql2_text(cql2_parser *p, bytes token); /* without quotes */
cql2_term cql2_term_of(cql2_parser *p, bytes token);
cql2_term cql2_marker(cql2_parser *p);
int64_t cql2_integer(cql2_parser *p, bytes token);
consistency cql2_level(cql2_parser *p, bytes token);
/* name = base -3: the lexer reads the minus as the sign of the number. */
cql2_assignment cql2_decrement(cql2_parser *p, cql2_term name, cql2_term base, bytes number);
/* The first column is the key. */
cql2_write cql2_insert(cql2_parser *p, cql2_terms names, cql2_terms values);
