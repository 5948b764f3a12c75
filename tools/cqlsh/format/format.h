/* format.h: values as cqlsh shows them, and as COPY TO writes them.
 *
 * On the screen, strings have no quotes (except within collections), and control characters are
 * escaped. Other values look like this: blobs 0x..; True and False; timestamps "2020-01-01
 * 00:00:00.000000+0000"; [lists], {sets}, {maps: 1}, (tuples), {fields: 1}; null. In a file,
 * strings are written unchanged.
 *
 * Thread: any; pure. A value that its type does not allow is shown as a blob.
 */
#pragma once
#include "model/type/type.h"
#include "tools/cqlsh/format/clock.h"
#include "tools/cqlsh/format/number.h"
#include "tools/terminal/table.h"

typedef struct format_options {
    bool color;
    int float_digits, double_digits; /* 0: as many as are needed to identify the number */
    bool file;
    clock_form clock;
    const char *null, *truth[2];     /* truth: false and true; NULL: the defaults */
    const char *decimal, *thousands; /* NULL: a decimal point, and no thousands separator */
} format_options;

/* The cell's text lives in the arena. */
table_cell format_value(arena *a, const type *t, bytes value, const format_options *o);
table_cell format_header(arena *a, const char *name, const char *color, const format_options *o);
/* Appends only the text of a value. */
void format_put(buf *out, const type *t, bytes value, const format_options *o);
