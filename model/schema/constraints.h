/* constraints.h: the CHECK and NOT NULL constraints of a column, as they are stored and shown.
 *
 * Format: for each constraint, one digit for its kind, one for its operator, its operand in
 *         hexadecimal digits, and a semicolon.
 * Thread: pure functions.
 */
#pragma once
#include "model/schema/schema.h"

/* The numeric values of both enums are part of the stored format. */
typedef enum constraint_kind {
    CHECK_VALUE,
    CHECK_LENGTH,
    CHECK_OCTET_LENGTH,
    CHECK_REGEXP,
    CHECK_JSON, /* this and the next have no operator */
    CHECK_NOT_NULL,
    CHECK_KINDS
} constraint_kind;
typedef enum constraint_op {
    IS_EQ,
    IS_LT,
    IS_LE,
    IS_GT,
    IS_GE,
    IS_NE,
    CONSTRAINT_OPS
} constraint_op;

typedef struct constraint {
    constraint_kind kind;
    constraint_op op;
    bytes operand; /* a value of constraint_operand_type */
    const struct constraint *next;
} constraint;

const char *constraint_kind_name(constraint_kind kind); /* "LENGTH" */
const type *constraint_operand_type(constraint_kind kind, const type *of_column);
/* `order` is the result of comparing a value with the operand, as type_compare returns it. */
bool constraint_op_holds(constraint_op op, int order);
/* Returns text such as "< 10". */
const char *constraint_comparison_text(const constraint *c, const type *of_column, arena *a);
/* Returns text such as "v > 0 AND NOT NULL". `name` is the column's name as written in CQL. */
const char *constraints_text(const column *c, const char *name, arena *a);

const char *constraints_encode(const constraint *all, unsigned n, arena *a);
/* Returns NULL if `stored` is NULL. Stops at the first malformed constraint. Patterns are not
 * compiled, so the memory is proportional to the text. */
const constraint *constraints_decode(const char *stored, arena *a);
