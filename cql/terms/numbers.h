/* numbers.h: CQL's numeric types: which comes of two, conversions (CAST), arithmetic.
 *
 * Of two integers comes the wider; with a float among them floating point of the wider size; with
 * varint or decimal one of these. Integers wrap. Values are wire values, neither null nor empty.
 */
#pragma once
#include "model/type/type.h"

#define NUMBER_OPERAND_BYTES_MAX (32 << 10) /* of a varint or decimal that is computed with */
#define NUMBER_TYPES 9
extern const type_kind number_types[NUMBER_TYPES]; /* in the order in which they are tried */

bool number_is(type_kind k);
bool number_is_big(type_kind k);  /* varint, decimal */
bool number_is_real(type_kind k); /* float, double */
type_kind number_result(type_kind left, type_kind right);

/* Values that are neither big nor real, and those that are real. */
bytes number_of_integer(arena *a, int64_t v, type_kind k);
bytes number_of_real(arena *a, double d, type_kind k);

/* As Java narrows and widens; null for a NaN or infinite decimal. */
bytes number_convert(type_kind from, bytes v, type_kind to, arena *a);

typedef struct number_operation {
    char op; /* + - * / % */
    type_kind types[2], result;
    const bytes *operands;
} number_operation;
/* Both return what is wrong, or NULL. */
const char *number_operate(const number_operation *o, arena *a, bytes *ret);
const char *number_negate(type_kind k, bytes v, arena *a, bytes *ret);
