/* printer.h: the columns of a row of the log or of the table, as members of a line of JSON. */
#pragma once
#include "tools/cdc/layout.h"

/* The JSON objects that are made of a row's columns. */
typedef enum part {
    PART_KEY,
    PART_ALL,
    PART_STATICS,
    PART_REGULARS,
    /* Only of the log. */
    PART_KNOWN,
    PART_SET,
    PART_ADDED,
    PART_REMOVED,
    PART_IDS
} part;

typedef struct row_printer {
    buf *out;
    arena *arena;
    page_row row;
} row_printer;

/* As SELECT JSON does, but NaN and infinities are strings, because null means a deletion. */
void print_value(const row_printer *p, const type *t, bytes value);
/* Prints those of the columns [from, to) that belong to the part. Returns their number. */
unsigned print_object(const row_printer *p, unsigned from, unsigned to, part which);
/* Prints a label and the object of the columns after the key, unless that would be empty. */
void print_part(const row_printer *p, const char *label, part which);
/* Prints the first two members of a line. */
void print_start(buf *out, const char *operation, int64_t time_ms);
