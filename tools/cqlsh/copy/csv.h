/* csv.h: rows of separated values, as spreadsheets and every cqlsh write them.
 *
 * Call csv_feed, then csv_next until it returns 0. Repeat until the end of the input.
 *
 * A quoted field may contain separators and newlines. A quote inside it is doubled or follows the
 * escape character. The escape character is removed only before a quote, a separator, a newline or
 * itself: in "C:\temp" it is an ordinary character. Rows end with \n, \r\n or \r.
 *
 * A field that is quoted although its content needs no quotes is literal: "" is an empty string and
 * not null. In a file that also quotes ordinary words, quotes have no such meaning
 * (csv_look_ahead).
 *
 * Owner:  embeds; csv_reader_done(). Rows live until the next call.
 * Thread: one; pure.
 * Errors: ERR_INVALID for an unterminated field.
 */
#pragma once
#include "base/buf.h"
#include "base/errors.h"

typedef struct csv_dialect {
    char delimiter, quote, escape;
    bool blanks;  /* one space after each delimiter is not part of the field */
    bool guarded; /* fields that a spreadsheet would run as formulas begin with an apostrophe */
} csv_dialect;

typedef struct csv_row {
    uint32_t n; /* 0: an empty line */
    const bytes *fields;
    bytes raw; /* the row as it is in the file, with its line ending */
    uint64_t line;
    const bool *literal; /* for each field */
} csv_row;

typedef struct csv_reader {
    csv_dialect dialect;
    size_t field_max; /* bytes */
    buf text;         /* the input; unread from `at` on */
    size_t at;
    uint64_t line; /* newlines before `at` */
    buf plain;     /* the fields that differ from their text in the input */
    bytes *fields;
    bool *literal;
    uint32_t n, room;
    bool quotes_all; /* the file quotes ordinary words too, so no field is literal */
} csv_reader;

enum { CSV_FIELD_MAX = 16 << 20 };

void csv_reader_done(csv_reader *r);
void csv_feed(csv_reader *r, bytes text);
/* Returns 1 for a row. Returns 0 if more input is needed or, with `end`, if nothing is left. */
int csv_next(csv_reader *r, bool end, csv_row *ret, err_info *e);
/* Sets quotes_all from the rows that were fed so far. `null` is the text for a null value. */
void csv_look_ahead(csv_reader *r, bool end, const char *null);

void csv_put_literal(buf *out, const csv_dialect *d, bytes text);
void csv_put_field(buf *out, const csv_dialect *d, bytes text);
/* Writes a field without the formula guard. It is for numbers, whose sign needs none. */
void csv_put_unguarded(buf *out, const csv_dialect *d, bytes text);
/* Ends a row of n fields that began at offset `from` of `out`. */
void csv_put_end(buf *out, const csv_dialect *d, size_t from, uint32_t n);
