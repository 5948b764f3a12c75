/* word.h: splits the input of cassandra-cli into words and statements.
 *
 * Words are names, numbers, 'strings' with backslash escapes, and single-character symbols.
 * Comments (-- to the end of the line, or slash-star) may appear between words. A statement ends
 * with `;` outside of strings and comments; `?` alone is a statement too.
 *
 * Owner:  words are slices of the text.
 * Thread: any; pure.
 */
#pragma once
#include "base/arena.h"
#include "base/buf.h"

typedef enum word_kind {
    WORD_END,    /* of the text */
    WORD_NAME,   /* letters, digits, _, - and all above ASCII: numbers are names, too */
    WORD_STRING, /* with its quotes, straight or curved */
    WORD_SIGN,
    WORD_OPEN, /* an unterminated string or comment */
} word_kind;

typedef struct word {
    word_kind kind;
    bytes text;
} word;

/* Returns the word at or after *at, and advances *at to its end. */
word word_next(bytes text, size_t *at);
/* Whether the word equals the text, ignoring case. */
bool word_is(word w, const char *text);
/* Returns the word without quotes, and with escapes such as \n and \u00e4 resolved. */
bytes word_value(arena *a, word w);

/* A stream of statements. Owner: embeds; script_done(). Statements are valid until more is fed. */
typedef struct script {
    buf text;
    size_t from, at; /* the start of the current statement, and how far it was scanned */
    unsigned line;   /* newlines before `from` */
    unsigned words;  /* words in the current statement so far */
} script;

typedef struct script_statement {
    bytes text; /* without its `;` */
    unsigned line;
} script_statement;

void script_done(script *s);
void script_feed(script *s, bytes text);
/* Gets the next complete statement, skipping empty ones. Returns false if more text is needed. */
bool script_next(script *s, script_statement *ret);
/* Takes the unterminated statement. Returns false if there is none. */
bool script_rest(script *s, script_statement *ret);
/* Discards the unterminated statement. */
void script_drop(script *s);
