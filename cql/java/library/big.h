/* big.h: what big.c and big_text.c share. */
#pragma once
#include <gmp.h>

#include "cql/java/methods.h"

/* unscaled * 10^-scale; a BigInteger has scale 0. The limbs are in the call's arena. */
typedef struct big {
    mpz_t unscaled;
    int32_t scale;
} big;

/* Takes and clears z. Throws if the scale does not fit. */
value co_fn big_new(machine *m, class_id id, mpz_t z, int64_t scale);
/* Accounts for an operation on v. Returns false if the machine has stopped. */
bool co_fn big_spend(machine *m, value v);
value big_too_long(machine *m);
value co_fn big_parse(machine *m, class_id id, utf16 s);
/* Returns the unscaled value in decimal, or NULL if the machine has stopped. */
char *co_fn big_digits(machine *m, value v);
