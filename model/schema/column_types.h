/* column_types.h: the columns that an SSTable was written with, to compare with a table's.
 *
 * The list is a sequence of: u8 column_kind, u8 descending, be32 column id, vint-prefixed class
 * name of the type. Key columns are in key order and are matched by position, since they can be
 * renamed. Other columns are matched by id; those that the table lacks are never read.
 *
 * Thread: pure functions.
 */
#pragma once
#include "model/schema/schema.h"

void column_types_add(buf *list, const column *c, arena *a);
bytes column_types_of(const table *t, arena *a);

typedef enum type_match {
    MATCH_SAME,      /* the same types; user types may have been renamed or have gained fields */
    MATCH_ALTERABLE, /* also the changes that a table's own definition may go through */
    MATCH_VALUES,    /* values that are validated one by one keep their meaning; blob has none */
    MATCH_NAMES,     /* no key column or field has its name at another position */
} type_match;
/* ERR_INVALID names the first column that differs. */
int column_types_check(const table *t, bytes list, type_match match, arena *a, err_info *err);
