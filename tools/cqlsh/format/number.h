/* number.h: numbers with a fraction as cqlsh writes them, and what people write for numbers. */
#pragma once
#include "base/buf.h"

typedef struct number_form {
    int digits;            /* behind the point; 0: as many as tell the number from its neighbours */
    bool single;           /* a float: fewer tell it */
    const char *decimal;   /* NULL: a point */
    const char *thousands; /* NULL: none */
} number_form;

void number_put(buf *out, double v, const number_form *form);
/* Digits (with sign, point, exponent) with separators put between them. */
void number_put_digits(buf *out, bytes digits, const number_form *form);
/* As a plain number, into out; false when the separators do not stand where they belong. */
bool number_clean(bytes text, const number_form *form, buf *out);
