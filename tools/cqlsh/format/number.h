/* number.h: formats fractional numbers as cqlsh does, and parses numbers with separators. */
#pragma once
#include "base/buf.h"

typedef struct number_form {
    int digits;  /* after the decimal point; 0: as many as are needed to identify the number */
    bool single; /* the value is a float, which needs fewer digits */
    const char *decimal;   /* NULL: a point */
    const char *thousands; /* NULL: none */
} number_form;

void number_put(buf *out, double v, const number_form *form);
/* Appends a number given as text (with sign, point and exponent), using the form's separators. */
void number_put_digits(buf *out, bytes digits, const number_form *form);
/* Appends the text as a plain number. Returns false if its separators are misplaced. */
bool number_clean(bytes text, const number_form *form, buf *out);
