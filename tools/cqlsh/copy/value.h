/* value.h: parses the values in input files. It accepts the output of COPY TO, CQL's forms, and the
 * formats of numbers, dates and booleans that the user specifies in options.
 *
 * Thread: any; pure but for the time zone (clock.h).
 * Errors: ERR_INVALID with a message that names the text, and the option that would help.
 */
#pragma once
#include "model/type/type.h"
#include "tools/cqlsh/format/number.h"

typedef struct value_form {
    const char *null;        /* stands for no value */
    const char *truth[2];    /* false and true, in any case */
    const char *time_format; /* NULL: only the default formats */
    const char *decimal, *thousands;
} value_form;

/* Parses a field of a row. The result is in wire format, and points into the arena or the text. */
int value_parse(arena *a, const type *t, bytes text, const value_form *f, bytes *ret, err_info *e);
bool value_is_number(const type *t);
bool value_is_text(const type *t);
