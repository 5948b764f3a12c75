/* format.h: values as cqlsh shows them, and as COPY TO writes them.
 *
 * On the screen texts stand without quotes (between quotes within collections), control characters
 * escaped; blobs 0x..; True and False; timestamps "2020-01-01 00:00:00.000000+0000"; [lists],
 * {sets}, {maps: 1}, (tuples), {fields: 1}; null. In a file texts are what they are.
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
    int float_digits, double_digits; /* 0: as many as tell the number */
    bool file;
    clock_form clock;
    const char *null, *truth[2];     /* false and true; NULL: the usual ones */
    const char *decimal, *thousands; /* NULL: a point, and none */
} format_options;

/* The cell's text lives in the arena. */
table_cell format_value(arena *a, const type *t, bytes value, const format_options *o);
table_cell format_header(arena *a, const char *name, const char *color, const format_options *o);
/* The text alone. */
void format_put(buf *out, const type *t, bytes value, const format_options *o);
