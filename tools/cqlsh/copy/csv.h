/* csv.h: rows of separated values, as spreadsheets and every cqlsh write them.
 *
 *     feed, next, next, ..., 0: feed more, ..., end
 *
 * A field between quotes may hold separators and newlines; a quote within is doubled or stands
 * behind the escape character. That one is only taken away before a quote, a separator, a newline
 * or itself: in "C:\temp" it is a letter like others. Rows end with \n, \r\n or \r.
 *
 * Quotes that nothing in a field calls for make it literal: "" is an empty text and not null. In a
 * file that quotes ordinary words as well, quotes mean nothing (csv_look_ahead).
 *
 * Owner:  embeds; csv_reader_done(). Rows live until the next call.
 * Thread: one; pure.
 * Errors: ERR_INVALID for a field that does not end.
 */
#pragma once
#include "base/buf.h"
#include "base/errors.h"

typedef struct csv_dialect {
    char delimiter, quote, escape;
    bool blanks;  /* one behind each delimiter is none of the field's */
    bool guarded; /* fields that a spreadsheet would run have an apostrophe in front */
} csv_dialect;

typedef struct csv_row {
    uint32_t n; /* 0: an empty line */
    const bytes *fields;
    bytes raw; /* as it stands in the file, with its end */
    uint64_t line;
    const bool *literal; /* for each field */
} csv_row;

typedef struct csv_reader {
    csv_dialect dialect;
    size_t field_max; /* bytes */
    buf text;         /* from `at` on not yet read */
    size_t at;
    uint64_t line; /* newlines before it */
    buf plain;     /* fields that do not stand in the text as they are */
    bytes *fields;
    bool *literal;
    uint32_t n, room;
    bool quotes_all; /* so that no field is literal */
} csv_reader;

enum { CSV_FIELD_MAX = 16 << 20 };

void csv_reader_done(csv_reader *r);
void csv_feed(csv_reader *r, bytes text);
/* 1: a row; 0: more is needed, or at the end nothing is left. */
int csv_next(csv_reader *r, bool end, csv_row *ret, err_info *e);
/* Sets quotes_all by the rows that were fed so far. null: the word for no value. */
void csv_look_ahead(csv_reader *r, bool end, const char *null);

void csv_put_literal(buf *out, const csv_dialect *d, bytes text);
void csv_put_field(buf *out, const csv_dialect *d, bytes text);
/* For a number, whose sign needs no guard. */
void csv_put_unguarded(buf *out, const csv_dialect *d, bytes text);
/* n fields were put since `from`. */
void csv_put_end(buf *out, const csv_dialect *d, size_t from, uint32_t n);
