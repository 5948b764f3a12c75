/* unicode.h: UTF-8: validation, safe output of untrusted text, and decoding of text files. */
#pragma once
#include <stdarg.h>
#include <stdio.h>

#include "base/buf.h"

struct arena;

/* Decodes the first character of s, which is not empty. Returns its length, or 0 if it is invalid.
 */
size_t unicode_next(bytes s, uint32_t *ret);
/* Returns the length of the longest prefix of s that consists of whole, valid characters. */
size_t unicode_valid_length(bytes s);
bool unicode_is_valid(bytes s);
bool unicode_is_ascii(bytes s);
/* The length of valid text as Java counts it: a character of four bytes is two UTF-16 units. */
size_t unicode_utf16_length(bytes s);
/* Characters that act on a terminal: C0, DEL, C1, line separators and bidirectional overrides. */
bool unicode_is_control(uint32_t character);

/* Copies the whole characters that fit into `max` bytes, with U+FFFD for each invalid byte. Returns
 * the bytes written; adds no NUL. */
size_t unicode_fit(void *out, size_t max, bytes text);
/* Like unicode_fit, but writes a string of at most `size` bytes, including the NUL. The string ends
 * in "..." if it was truncated. */
void unicode_fit_string(char *out, size_t size, const char *text);
/* Returns a NUL-terminated copy of the whole text, with U+FFFD for each invalid byte. */
char *unicode_valid_copy(struct arena *a, bytes text);
/* Appends text for a terminal or a log. Invalid bytes and control characters, except the ASCII ones
 * in `allowed`, become escapes such as \n, \x1b and \u202e. */
void unicode_put_printable(buf *out, bytes text, const char *allowed);
/* Prints a tool's message, escaped as by unicode_put_printable, with tabs and newlines allowed. */
void unicode_fprintf(FILE *to, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void unicode_vfprintf(FILE *to, const char *fmt, va_list ap);

/* Appends a character in UTF-8. An invalid one, such as a lone surrogate, becomes U+FFFD. */
void unicode_put(buf *out, uint32_t character);

/* Reads the escape \uXXXX with which s begins, or two of them that are a surrogate pair. Returns
 * the bytes that it has read, or 0 if there is no such escape. A lone surrogate is returned as it
 * is. */
size_t unicode_unescape(bytes s, uint32_t *ret);

/* Converts a file's text to valid UTF-8 without a byte-order mark. The input is read as UTF-16 or
 * UTF-32 if it has that byte-order mark, as UTF-16 if one of its first two bytes is zero, and as
 * UTF-8 if it is valid UTF-8. Otherwise it is read as Windows-1252 (Latin-1 with additional
 * letters), and *ret_guessed is set; ret_guessed may be NULL. Returns the input bytes if no
 * conversion is needed, and otherwise a copy in the arena. */
bytes unicode_of_file_verbatim(bytes text, struct arena *a, bool *ret_guessed);
/* Like unicode_of_file_verbatim, but no-break spaces, which web pages put into text, become
 * ordinary spaces. */
bytes unicode_of_file(bytes text, struct arena *a, bool *ret_guessed);
