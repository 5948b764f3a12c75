/* value.h: values out of the texts that files hold: what COPY TO writes, CQL's forms, and what
 * people and spreadsheets make of numbers, dates and booleans when they say so.
 *
 * Thread: any; pure but for the time zone (clock.h).
 * Errors: ERR_INVALID with a sentence that names the text, and the option that would help.
 */
#pragma once
#include "model/type/type.h"
#include "tools/cqlsh/format/number.h"

typedef struct value_form {
    const char *null;        /* stands for no value */
    const char *truth[2];    /* false and true, in any case */
    const char *time_format; /* NULL: none but the usual ones */
    const char *decimal, *thousands;
} value_form;

/* A field of a row; in wire form, in the arena or the text. */
int value_parse(arena *a, const type *t, bytes text, const value_form *f, bytes *ret, err_info *e);
bool value_is_number(const type *t);
bool value_is_text(const type *t);
