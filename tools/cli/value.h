/* value.h: keys, names and values as cassandra-cli reads and shows them.
 *
 * The text forms are those of model/type, with these exceptions: bytes are hexadecimal digits
 * without 0x, timestamps are in local time, the components of composites are separated by ':', and
 * decimals have no exponent.
 *
 * Owner:  results live in the arena.
 * Thread: any; pure, but for the time zone.
 */
#pragma once
#include "model/type/type.h"

/* Finds a type by a function name (utf8, long, lexicaluuid, ...) or a short or full class name. */
int value_type(arena *a, bytes name, const type **ret, err_info *e);
/* The functions' names with commas between them. */
const char *value_functions(arena *a);
/* Like value_type, but accepts only function names. The message of ERR_INVALID lists them all. */
int value_function(arena *a, bytes name, const type **ret, err_info *e);

int value_from_text(arena *a, const type *t, bytes text, bytes *ret, err_info *e);
/* Generates the value of a function without an argument: a new UUID, or an empty blob. Returns
 * false for other types. */
bool value_make(arena *a, const type *t, bytes *ret);
/* A value that is not valid for the type is shown as bytes. */
bytes value_to_text(arena *a, const type *t, bytes value);
