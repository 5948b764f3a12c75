/* text.h: small operations on ASCII and UTF-8 text. */
#pragma once
#include "base/arena.h"
#include "base/buf.h"

/* Encloses the text in quotes, and doubles the quotes in it. `quote` is '"' for a CQL name and '\''
 * for a string. */
void text_put_quoted(buf *out, bytes text, char quote);
char *text_quote(arena *a, const char *text, char quote);
/* Returns the text with all characters in `blanks` removed from both ends. */
bytes text_trim(bytes text, const char *blanks);
static inline bool text_starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}
/* Whether the text equals one of n others. */
bool text_is_among(const char *text, const char *const *list, size_t n);
/* A Java class name without its package. */
const char *text_short_class(const char *name);
/* Whether all of the text is a decimal number, as strtol reads it, from least to most. */
bool text_to_int(const char *text, int least, int most, int *ret);

/* Names for a message, as in "a, b and 3 more". Set the first two fields. */
typedef struct name_list {
    arena *arena;
    unsigned most, n; /* the most names that are shown; all that were added */
    const char *shown;
} name_list;
void name_list_add(name_list *l, const char *name);
const char *name_list_text(const name_list *l); /* NULL: it is empty */
